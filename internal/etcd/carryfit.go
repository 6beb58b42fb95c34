package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// gatesOf are the feature gates that replaced experimental flags in etcd 3.6.
var gatesOf = map[string]string{
	"initial-corrupt-check":             "InitialCorruptCheck",
	"compact-hash-check-enabled":        "CompactHashCheck",
	"enable-lease-checkpoint":           "LeaseCheckpoint",
	"enable-lease-checkpoint-persist":   "LeaseCheckpointPersist",
	"stop-grpc-service-on-defrag":       "StopGRPCServiceOnDefrag",
	"txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
}

// Fit turns adopted flags into Config.Carried for this etcd: it follows renamed flags, and names
// what the version does not take. It runs the binary, but touches no data.
func (e Candidate) Fit(ctx context.Context, c Config, flags []string) (carried []Setting, omitted []Omitted, err error) {
	settings, _ := parseExtra(Wanted(c, flags))
	settings = renamed(e.Version, c, settings)
	if len(settings) == 0 {
		return nil, nil, nil
	}
	for i, s := range settings {
		if isListen(s.Flag) {
			var unfit []Omitted
			settings[i].Value, unfit = fitURLs(c, s)
			omitted = append(omitted, unfit...)
		}
	}
	settings = withValues(settings)
	_, together := e.Binary.version(ctx, flagArgs(settings))
	for _, s := range settings {
		if together != nil { // etcd names only the first
			if _, err := e.Binary.version(ctx, flagArgs([]Setting{s})); errors.As(err, new(badFlag)) {
				omitted = append(omitted, Omitted{s.Flag + "=" + s.Value, fmt.Sprintf("etcd %s does not accept it", e.Version)})
				continue
			} else if err != nil {
				return nil, nil, fmt.Errorf("checking the adopted etcd's flags: %w", err)
			}
		}
		carried = withCarried(carried, s)
	}
	return carried, omitted, nil
}

// renamed gives flags the names of version v, with a setting for each feature gate.
func renamed(v Version, c Config, settings []Setting) []Setting {
	if v.Less(Version{Major: 3, Minor: 6}) {
		return settings
	}
	extra, _ := parseExtra(c.Extra)
	taken := given(extra, c.Environ)
	var all, gates []Setting
	for _, s := range settings {
		name := stableName(s.Flag)
		switch gate := gatesOf[name]; {
		case gate != "":
			gates = append(gates, Setting{featureGates, gate + "=" + s.Value})
		case name == featureGates:
			for gate := range strings.SplitSeq(s.Value, ",") {
				gates = append(gates, Setting{featureGates, strings.TrimSpace(gate)})
			}
		case newestFlags().Lookup(name) != nil:
			all = append(all, Setting{name, s.Value})
		default:
			all = append(all, s)
		}
	}
	for flag, gate := range gatesOf { // the operator's win, and 3.6 refuses a gate beside its flag
		gates = slices.DeleteFunc(gates, func(s Setting) bool {
			return taken[envName(featureGates)] || taken[envName(experimental+flag)] && strings.HasPrefix(s.Value, gate+"=")
		})
	}
	return append(all, gates...)
}

// withCarried adds a setting. Addresses and feature gates join those that are there; any other
// value replaces quorate's default.
func withCarried(all []Setting, s Setting) []Setting {
	i := slices.IndexFunc(all, func(o Setting) bool { return o.Flag == s.Flag })
	if i < 0 {
		i, all = len(all), append(all, Setting{Flag: s.Flag})
	}
	switch {
	case isListen(s.Flag):
		all[i].Value = mergeURLs(all[i].Value, s.Value)
	case s.Flag == featureGates && all[i].Value != "":
		all[i].Value += "," + s.Value // the last value of a gate counts
	default:
		all[i].Value = s.Value
	}
	return all
}

// TryCarried is TryFlags for the operator's flags with c.Carried, beside the running etcd.
func (b Binary) TryCarried(ctx context.Context, c Config) error {
	carried := slices.DeleteFunc(slices.Clone(c.Carried), func(s Setting) bool { // the running etcd's log is not ours to write
		return isListen(s.Flag) || s.Flag == "log-outputs" || s.Flag == "enable-log-rotation"
	})
	if len(carried) == 0 {
		return nil
	}
	c.Extra = append(flagArgs(carried), c.Extra...)
	return b.TryFlags(ctx, c, true)
}

// Flags returns settings as a command line.
func Flags(settings []Setting) []string { return flagArgs(settings) }
