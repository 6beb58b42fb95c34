package etcd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/cluster"
)

// Adoption sorts the settings of an etcd that quorate did not start.
type Adoption struct {
	// Flags are for this member's next etcd. In listen URLs, OwnHost stands for its address.
	Flags []string
	// Lost are the settings that quorate replaces or refuses, each with the reason.
	Lost []Omitted
}

// Omitted is a setting that is not carried over.
type Omitted struct{ Flag, Why string }

func (o Omitted) String() string { return "--" + o.Flag + " (" + o.Why + ")" }

// Adoption compares the running etcd with the member that c describes.
func (r Running) Adoption(c Config) Adoption {
	var a Adoption
	var kept []Setting
	for _, s := range r.Settings {
		switch {
		case isListen(s.Flag):
			if s.Value = extraURLs(c, s); s.Value != "" {
				kept = append(kept, s)
			}
		case instead(s.Flag) != "":
			if why := r.differs(c, s); why != "" {
				a.Lost = append(a.Lost, Omitted{s.Flag, why})
			}
		case s.Value == "":
		case strings.HasPrefix(s.Flag, "auto-compaction-") && strings.Trim(r.Flag("auto-compaction-retention"), "0hms") == "":
			// It is off, and would turn quorate's compaction off too.
		default:
			kept = append(kept, s)
		}
	}
	a.Flags = flagArgs(kept)
	return a
}

// differs says how quorate departs from a setting that it owns, or "" if nothing changes.
func (r Running) differs(c Config, s Setting) string {
	ours := settingOf(Settings(Version{}, c, Start{}), s.Flag)
	on, _ := strconv.ParseBool(s.Value)
	switch s.Flag {
	case "name":
		if s.Value != ours {
			return fmt.Sprintf("it is %s, and quorate's --name is %s", s.Value, ours)
		}
	case "data-dir":
		if !r.sameFile(s.Value, ours) {
			return fmt.Sprintf("it is %s, and quorate's --etcd-data-dir is %s", s.Value, ours)
		}
	case "wal-dir":
		if s.Value != "" && !r.sameFile(s.Value, datadir.ToWALDir(c.DataDir)) {
			return fmt.Sprintf("quorate needs the WAL in %s: stop the agent and etcd, then move it there", datadir.ToWALDir(c.DataDir))
		}
	case "advertise-client-urls", "initial-advertise-peer-urls":
		converts := c.Convert && cluster.SameURL(strings.TrimSuffix(s.Value, "/"), strings.Split(ours, ",")[0])
		if strings.TrimSuffix(s.Value, "/") != ours && !converts {
			return fmt.Sprintf("it is %s, and quorate advertises only %s", s.Value, ours)
		}
	case "cert-file", "key-file", "trusted-ca-file", "peer-cert-file", "peer-key-file", "peer-trusted-ca-file":
		switch {
		case s.Value == "":
		case ours == "":
			return instead(s.Flag)
		case !r.sameFile(s.Value, ours):
			return fmt.Sprintf("it is %s, and quorate uses %s", s.Value, ours)
		}
	case "client-cert-auth", "peer-client-cert-auth", "auto-tls", "peer-auto-tls":
		if on && ours == "" {
			return instead(s.Flag)
		}
	case "unsafe-no-fsync":
		if on {
			return "it can lose acknowledged writes"
		}
	case "strict-reconfig-check":
		if !on {
			return "quorate keeps this check on, to protect the quorum"
		}
	}
	return "" // it matters only at bootstrap
}

// Portable splits adopted flags into those that suit any member, and those that name this
// machine's files or addresses.
func Portable(flags []string) (portable, local []string) {
	settings, _ := parseExtra(flags)
	var anywhere, here []Setting
	for _, s := range settings {
		switch {
		case isListen(s.Flag):
			a, h := portableURLs(s.Value)
			anywhere, here = append(anywhere, Setting{s.Flag, a}), append(here, Setting{s.Flag, h})
		case ofMachine(s):
			here = append(here, s)
		default:
			anywhere = append(anywhere, s)
		}
	}
	return flagArgs(withValues(anywhere)), flagArgs(withValues(here))
}

func ofMachine(s Setting) bool {
	switch stableName(s.Flag) {
	case "auth-token":
		return strings.Contains(s.Value, "-key=")
	case "log-outputs":
		return !slices.Contains([]string{"default", "stderr", "stdout"}, s.Value)
	case "enable-log-rotation", "log-rotation-config-json", "host-whitelist", "distributed-tracing-instance-id":
		return true
	}
	return strings.HasSuffix(s.Flag, "-file")
}

// Wanted returns the adopted flags that the operator has neither set nor listed in c.Ignored.
func Wanted(c Config, flags []string) []string {
	if len(flags) == 0 {
		return nil
	}
	settings, _ := parseExtra(flags)
	extra, _ := parseExtra(c.Extra)
	taken := given(extra, c.Environ)
	sets := func(flag string) bool { return taken[envName(flag)] || taken[envName(experimental+flag)] }
	return flagArgs(slices.DeleteFunc(settings, func(s Setting) bool {
		name := stableName(s.Flag)
		switch {
		case c.Ignores(name):
			return true
		case instead(name) != "": // the operator's variable does not reach etcd either
			return !isListen(name)
		case strings.HasPrefix(name, "auto-compaction-"): // a retention means nothing in another mode
			return sets(name) || sets("auto-compaction-mode")
		}
		return sets(name)
	}))
}

// Ignores reports that the operator wants a flag of the adopted etcd left behind.
func (c Config) Ignores(flag string) bool {
	return slices.ContainsFunc(c.Ignored, func(name string) bool {
		return name == "all" || stableName(strings.TrimLeft(name, "-")) == stableName(flag)
	})
}

// CheckIgnored refuses names that are no flag of etcd's.
func CheckIgnored(names []string) error {
	for _, name := range names {
		if name != "all" && !isFlag(strings.TrimLeft(name, "-")) {
			return fmt.Errorf("%q: want the name of an etcd flag, such as listen-metrics-urls, or all", name)
		}
	}
	return nil
}

const experimental = "experimental-"

// stableName is a flag's name from etcd 3.6 on, unless it became a feature gate.
func stableName(flag string) string { return strings.TrimPrefix(flag, experimental) }
