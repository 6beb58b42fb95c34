package cli

import (
	"slices"

	"github.com/alecthomas/kong"
)

// spellings are the names that one flag has in different commands. The placeholder tells
// it from another flag of the same name, such as the --key of `data log`.
var spellings = []struct {
	placeholder string
	names       []string
}{
	{"FILE", []string{"cacert", "trusted-ca-file"}},
	{"FILE", []string{"cert", "cert-file"}},
	{"FILE", []string{"key", "key-file"}},
	{"N", []string{"keep-last", "backup-keep"}},
	{"N", []string{"keep-hourly", "backup-keep-hourly"}},
	{"N", []string{"keep-daily", "backup-keep-daily"}},
	{"N", []string{"keep-weekly", "backup-keep-weekly"}},
	{"N", []string{"keep-monthly", "backup-keep-monthly"}},
	{"", []string{"dry-run", "plan", "check"}},
	{"", []string{"watch", "follow"}},
}

// addSpellings makes each flag answer to its other names, unless the command has a flag of that name.
func addSpellings(k *kong.Kong) error {
	for _, command := range k.Model.Leaves(false) {
		for _, f := range command.Flags {
			for _, s := range spellings {
				if f.PlaceHolder == s.placeholder && slices.Contains(s.names, f.Name) {
					f.Aliases = append(f.Aliases, slices.DeleteFunc(slices.Clone(s.names), func(name string) bool { return hasFlag(command, name) })...)
				}
			}
		}
	}
	return nil
}
