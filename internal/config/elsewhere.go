package config

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/yamlfile"
)

// local are the keys whose problems are about the machine that looks, beside
// all that name a file: on another machine they say nothing.
var local = []string{"data-dir", "etcd-data-dir", "etcd"}

// ValidateElsewhere is Validate for an agent that will run on another machine:
// without what depends on this one. Half of a pair is half of it there, too.
func (c Config) ValidateElsewhere() []error {
	c.Sealing, c.elsewhere = c.withKeyDirElsewhere(), true
	p := problems(c.Validate())
	for key, relative := range map[string]bool{"store": store.IsPath(c.Store), "backup-copy": store.IsPath(c.BackupCopy), "peers": peers.IsPath(c.Peers)} {
		if relative { // AfterApply has turned absolute paths into URLs
			p.say(key, "a relative path is ambiguous on another machine; use an absolute one")
		}
	}
	p.add("etcd-flags", etcd.CheckValues(slices.Concat(c.EtcdFlags, c.Args)))
	return slices.DeleteFunc(p, func(err error) bool {
		key := input.KeyOf(err)
		return key == "listen-host" && c.ListenHost == "" || slices.Contains(local, key) || strings.HasSuffix(key, "-file") && !errors.Is(err, input.ErrNotGiven)
	})
}

// Given are the settings of c that are not the defaults, by their keys.
func (c Config) Given() map[string]any {
	c = c.clone()
	c.takeArgs()
	out := map[string]any{}
	for name, flag := range keys(&c) {
		empty := flag.Target.Kind() == reflect.Slice && flag.Target.Len() == 0
		unusual := !empty && !reflect.DeepEqual(flag.Target.Interface(), defaultOf(flag)) && !c.fromKeys(name)
		differsFromNone := name == "size" || name == "cluster" // the agent acts on whether these are given
		if unusual || differsFromNone && c.isGiven(name) || c.declined.has(name) {
			out[name] = c.asSaid(name, flag.Target.Interface())
		}
	}
	return out
}

// Chosen are all settings that there are, and whether somebody has given them: by
// a flag, a variable or the file, be it the default. A text or a list that is empty, as of a
// variable that is not set, is not given.
func (c Config) Chosen() map[string]bool {
	c = c.clone()
	c.takeArgs()
	out := map[string]bool{}
	for name, flag := range keys(&c) {
		_, filed := c.inFile[name]
		value := reflect.Indirect(flag.Target)
		if empty := (value.Kind() == reflect.String || value.Kind() == reflect.Slice) && value.Len() == 0; empty && !c.declined.has(name) {
			out[name] = false
			continue
		}
		out[name] = filed || c.byFlag[name] || slices.ContainsFunc(flag.Envs, func(env string) bool { _, set := os.LookupEnv(env); return set })
	}
	return out
}

// YAML is a file for --config that says what Given says, except for the heartbeat's secret address.
func (c Config) YAML() ([]byte, error) {
	given := c.Given()
	delete(given, HeartbeatKey)
	for name, value := range given {
		given[name] = inFile(value)
	}
	return yamlfile.Marshal(given)
}

// inFile is a value as convert reads it: numbers, booleans and lists as they
// are, all else as text.
func inFile(value any) any {
	switch v := value.(type) {
	case bool, int, string:
		return v
	case Words:
		return []string(v)
	case Size:
		if v != Auto {
			return int(v)
		}
	}
	return fmt.Sprint(value)
}

// defaultOf is the value of a setting that nobody has given.
func defaultOf(flag *kong.Flag) any {
	v := reflect.New(flag.Target.Type()).Elem()
	if flag.HasDefault {
		scan := kong.ScanFromTokens(kong.Token{Type: kong.FlagValueToken, Value: flag.Default})
		_ = flag.Parse(scan, v) // as at every start
	}
	return v.Interface()
}
