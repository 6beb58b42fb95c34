package etcd

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/sys/smallfile"
	"github.com/quorate/quorate/internal/sys/yamlfile"
)

// readFile replaces the settings by those of etcd's configuration file.
func (r *Running) readFile(path string) error {
	text, err := smallfile.Read(r.inProcess(path))
	if err != nil {
		return err
	}
	if r.Settings, err = fileSettings(text); err != nil {
		return err
	}
	const coarse = 2 * time.Second // of a process's start time
	if info, err := os.Stat(r.inProcess(path)); err == nil && info.ModTime().After(startTime(r.id.Start).Add(coarse)) {
		r.Doubts = append(r.Doubts, fmt.Sprintf("what %s said when etcd started: it has changed since, and its present content is used", path))
	}
	return nil
}

// nestedFlags are the flags whose keys in a section are not the section's prefix and the flag.
var nestedFlags = map[string]string{
	"allowed-hostname":      "client-cert-allowed-hostname",
	"peer-allowed-hostname": "peer-cert-allowed-hostname",
	"peer-allowed-cn":       "peer-cert-allowed-cn",
}

// sections are the maps in the file, with the prefix of their flags.
var sections = map[string]string{"client-transport-security": "", "peer-transport-security": "peer-", "socket-options": "socket-"}

// fileSettings turns etcd's configuration file into flags. Like etcd, it ignores unknown keys.
func fileSettings(text []byte) ([]Setting, error) {
	file, err := yamlfile.ParseAsEtcd(text)
	if err != nil {
		return nil, err
	} else if file.Kind != yamlfile.Map && file.Kind != yamlfile.Null {
		return nil, errors.New("it is not a YAML map")
	}
	var all []Setting
	add := func(name string, value yamlfile.Value) {
		if text := flagValue(name, value); text != "" && isFlag(name) {
			all = append(all, Setting{name, text})
		}
	}
	for _, p := range file.Pairs {
		prefix, isSection := sections[p.Key]
		if !isSection {
			add(p.Key, p.Value)
			continue
		}
		for _, p := range p.Value.Pairs {
			add(cmp.Or(nestedFlags[prefix+p.Key], prefix+p.Key), p.Value)
		}
	}
	return lastOfEach(all), nil
}

// flagValue writes a value of the file as the flag wants it. The file has durations in nanoseconds.
func flagValue(name string, value yamlfile.Value) string {
	text := value.Text
	switch v := value.Typed.(type) {
	case nil:
		return strings.Join(value.Texts(), ",")
	case float64:
		text = strconv.FormatFloat(v, 'f', -1, 64)
	case int, bool:
		text = fmt.Sprint(v)
	}
	f := newestFlags().Lookup(stableName(name))
	if f == nil {
		return text
	}
	parsing.Lock()
	defer parsing.Unlock()
	if g, ok := f.Value.(flag.Getter); ok {
		switch g.Get().(type) {
		case time.Duration:
			if n, err := strconv.ParseInt(text, 10, 64); err == nil {
				return time.Duration(n).String()
			}
		case bool: // etcd reads YAML 1.1
			switch strings.ToLower(text) {
			case "yes", "on":
				return "true"
			case "no", "off":
				return "false"
			}
		}
	}
	return text
}
