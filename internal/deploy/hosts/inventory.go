package hosts

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/sys/yamlfile"
)

// Inventory is a release in as much detail as a plan needs.
type Inventory struct {
	Version  string
	Settings map[string]string // their values may be secret
	// Variables and Files have the SHA-256 of each one's line or content.
	Variables, Files map[string]string
	Peers            string // the text of the peers file
	Verify           string // the text of verify.pem
	// TLS is PEM for the client port and for the peer port: of a host the certificates that it uses, and of
	// a new release the CAs that it uploads.
	TLS [2]string
}

// ParseSettings reads a release's configuration. An empty value is no setting.
func ParseSettings(config []byte) map[string]string {
	file, _ := yamlfile.Parse(config) // a file that was damaged by hand is replaced
	settings := map[string]string{}
	for _, p := range file.Pairs {
		if len(p.Value.Items) > 0 {
			settings[p.Key] = fmt.Sprint(p.Value.Texts())
		} else if p.Value.Text != "" {
			settings[p.Key] = p.Value.Text
		}
	}
	return settings
}

func (i Inventory) hasStore() bool { return i.Settings["store"] != "" && i.Settings["store"] != "none" }

// changes lists what changes on the hosts that have a release, each change once.
func changes(all []Looked) []string {
	lines := []string{}
	for _, l := range all {
		if l.Facts.Release.None() {
			continue
		}
		is, next := l.Facts.Inventory, l.Next
		if l.Facts.Release.Binary != l.Want.Binary {
			lines = append(lines, "quorate: "+versions(is.Version, next.Version))
		}
		lines = slices.Concat(lines, differences("host ", addresses(is.Peers), addresses(next.Peers), anyValue),
			differences("", is.Settings, next.Settings, plainValue.MatchString),
			differences("variable ", is.Variables, next.Variables, noValue), differences("file ", is.Files, next.Files, noValue))
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

func versions(is, next string) string {
	if is == next {
		return "another build of " + next
	}
	return cmp.Or(is, "unknown") + " -> " + cmp.Or(next, "unknown")
}

// plainValue matches numbers, words and paths. A URL or a flag of etcd may hold a secret.
var plainValue = regexp.MustCompile(`^[\w./, \[\]-]*$`)

func anyValue(string) bool { return true }
func noValue(string) bool  { return false }

// differences has a line for each key whose value differs.
func differences(kind string, is, next map[string]string, mayShow func(string) bool) (lines []string) {
	keys := slices.Concat(slices.Collect(maps.Keys(is)), slices.Collect(maps.Keys(next)))
	for _, key := range keys {
		old, now, text := is[key], next[key], "changed"
		switch {
		case old == now:
			continue
		case now == "":
			text = "removed"
		case old == "" && mayShow(now):
			text = "added (" + now + ")"
		case old == "":
			text = "added"
		case mayShow(old) && mayShow(now):
			text = old + " -> " + now
		}
		lines = append(lines, kind+key+": "+text)
	}
	return lines
}

// sums reads words NAME:SHA256.
func sums(text string) map[string]string {
	all := map[string]string{}
	for _, word := range strings.Fields(text) {
		name, sum, _ := strings.Cut(word, ":")
		all[name] = sum
	}
	return all
}
