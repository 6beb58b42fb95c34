package etcd

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
)

// owned are etcd's flags that quorate alone sets, and what to use instead.
// Every flag that begins with "discovery" is owned too.
var owned = map[string]string{
	"name":                        "use quorate's --name",
	"data-dir":                    "use quorate's --data-dir",
	"wal-dir":                     "remove it: quorate needs the WAL inside the data directory",
	"listen-client-urls":          "use quorate's host and port settings",
	"advertise-client-urls":       "use quorate's host and port settings",
	"listen-peer-urls":            "use quorate's host and port settings",
	"initial-advertise-peer-urls": "use quorate's host and port settings",
	"initial-cluster":             "use quorate's --peers",
	"initial-cluster-state":       "remove it: quorate chooses the value at each start",
	"initial-cluster-token":       "remove it: quorate generates a token at bootstrap and at each recovery",
	"force-new-cluster":           "use quorate recover",
	"cert-file":                   "use quorate's TLS settings",
	"key-file":                    "use quorate's TLS settings",
	"trusted-ca-file":             "use quorate's TLS settings",
	"client-cert-auth":            "use quorate's TLS settings",
	"auto-tls":                    "use quorate's TLS settings",
	"peer-cert-file":              "use quorate's TLS settings",
	"peer-key-file":               "use quorate's TLS settings",
	"peer-trusted-ca-file":        "use quorate's TLS settings",
	"peer-client-cert-auth":       "use quorate's TLS settings",
	"peer-auto-tls":               "use quorate's TLS settings",
	"config-file":                 "use flags: with a configuration file, etcd ignores every other setting",
	"proxy":                       "use etcd grpc-proxy",
	"strict-reconfig-check":       "remove it: this check protects the quorum",
	"unsafe-no-fsync":             "remove it: it can lose acknowledged writes",
	"version":                     "use quorate version",
	"help":                        "use etcd --help",
	"h":                           "use etcd --help",
}

// instead says what to use in place of an owned flag; empty when it is free.
func instead(flag string) string {
	if strings.HasPrefix(flag, "discovery") {
		return "use quorate's --peers"
	}
	return owned[flag]
}

// CheckExtra refuses the operator's flags that quorate owns and what is no
// flag at all, every problem at once. Whether etcd knows the rest is
// Binary.Check's question.
func CheckExtra(extra []string) error {
	settings, err := parseExtra(extra)
	problems := []error{err}
	for _, s := range settings {
		if use := instead(s.Flag); use != "" {
			problems = append(problems, fmt.Errorf("--%s: set by quorate; %s", s.Flag, use))
		}
	}
	return errors.Join(problems...)
}

// Free are the operator's flags that CheckExtra does not refuse: whether etcd
// knows them is still a question.
func Free(extra []string) []string {
	settings, _ := parseExtra(extra)
	return flagArgs(slices.DeleteFunc(settings, func(s Setting) bool { return instead(s.Flag) != "" }))
}

// ServesOthersPlainly reports that the operator's flags open the HTTP API to other machines, without TLS.
func ServesOthersPlainly(extra, environ []string) bool {
	return slices.ContainsFunc(listenURLs(valueOf("listen-client-http-urls", extra, environ)), func(l listenURL) bool {
		return l.scheme == "http" && !l.ip().IsLoopback()
	})
}

// Quota is how large etcd lets its database grow, in bytes, when it is started
// with the operator's flags and environment; 0: without a limit.
func Quota(extra, environ []string) int64 {
	n, err := strconv.ParseInt(valueOf("quota-backend-bytes", extra, environ), 10, 64)
	if err != nil || n == 0 { // etcd itself does not start on an error
		return 2 << 30
	}
	return max(n, 0)
}

// Timing is the heartbeat interval and the election timeout of an etcd with these flags and variables.
func Timing(extra, environ []string) (heartbeat, election time.Duration) {
	millis := func(name string, usual time.Duration) time.Duration {
		n, err := strconv.ParseUint(valueOf(name, extra, environ), 0, 32)
		if err != nil {
			return usual
		}
		return time.Duration(n) * time.Millisecond
	}
	return millis("heartbeat-interval", 100*time.Millisecond), millis("election-timeout", time.Second)
}

// valueOf is the last value of one of etcd's flags, or else of its variable; empty if neither is set.
func valueOf(name string, extra, environ []string) string {
	settings, _ := parseExtra(extra)
	for _, s := range slices.Backward(settings) {
		if s.Flag == name {
			return s.Value
		}
	}
	for _, e := range environ {
		if value, ok := strings.CutPrefix(e, envName(name)+"="); ok && value != "" {
			return value
		}
	}
	return ""
}

// newestFlags are the newest etcd's. They are made once: that writes variables of
// etcd's own.
var newestFlags = sync.OnceValue(func() *flag.FlagSet {
	all := flag.NewFlagSet("", flag.ContinueOnError)
	embed.NewConfig().AddFlags(all)
	return all
})

// parsing guards the values of newestFlags, which only CheckValues changes.
var parsing sync.Mutex

// CheckValues refuses values that etcd cannot parse, without running an etcd. It passes flags
// that the built-in etcd does not know: another version may.
func CheckValues(extra []string) error {
	parsing.Lock()
	defer parsing.Unlock()
	settings, _ := parseExtra(extra) // CheckExtra reports the rest
	var problems []error
	for _, s := range settings {
		f := newestFlags().Lookup(s.Flag)
		if f == nil || instead(s.Flag) != "" {
			continue
		}
		if _, plain := f.Value.(flag.Getter); plain && f.Value.Set(s.Value) != nil { // a number, a duration or a boolean
			problems = append(problems, fmt.Errorf("--%s: etcd cannot parse %q; write it like its default, %s", s.Flag, s.Value, f.DefValue))
		}
	}
	return errors.Join(problems...)
}

// FlagHint says how to give etcd the flag of that name, or returns "" if etcd has none.
func FlagHint(name string) string {
	switch {
	case newestFlags().Lookup(name) == nil:
		return ""
	case instead(name) != "":
		return "it is etcd's flag, which quorate sets: " + instead(name)
	}
	return fmt.Sprintf("it is etcd's flag: put --%s=VALUE in etcd-flags", name)
}

// wantsValue says that the newest etcd knows the flag as one that cannot stand
// alone. Of others, the etcd that is to run says what is wrong.
func wantsValue(name string) bool {
	f := newestFlags().Lookup(name)
	if f == nil || instead(name) != "" {
		return false
	}
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return !ok || !b.IsBoolFlag()
}

// parseExtra reads --flag=value, --flag value and --flag (true), with one dash
// or two; what it cannot read it leaves out and reports.
func parseExtra(extra []string) ([]Setting, error) {
	var settings []Setting
	var problems []error
	for i := 0; i < len(extra); i++ {
		name, value, assigned := strings.Cut(extra[i], "=")
		flag := strings.TrimPrefix(strings.TrimPrefix(name, "-"), "-")
		if flag == name || flag == "" || strings.HasPrefix(flag, "-") {
			problems = append(problems, fmt.Errorf("%q: not an etcd flag; write --flag=value", extra[i]))
			continue
		}
		switch {
		case assigned:
		case i+1 < len(extra) && !strings.HasPrefix(extra[i+1], "-"):
			i++
			value = extra[i]
		case wantsValue(flag):
			problems = append(problems, fmt.Errorf("--%s: want a value", flag))
			continue
		default:
			value = "true"
		}
		settings = append(settings, Setting{flag, value})
	}
	return settings, errors.Join(problems...)
}

// Env is the environment for an etcd started with args: the operator's, less
// every setting that is also a flag, because etcd refuses to start on one
// given twice, less those that quorate owns, and less what speaks to the
// service manager in the agent's name.
func Env(environ []string, args []string) []string {
	flags := argNames(args)
	return without(environ, func(name string) bool {
		return flags[name] || ownedEnv(name) != "" || agentsOwn(name) && name != PodDomainVar
	})
}

// without returns a copy of an environment that lacks some variables.
func without(environ []string, drop func(name string) bool) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		return drop(name)
	})
}

// OwnedEnv names the operator's ETCD_* settings that Env withholds from etcd
// because quorate makes them, each with what to use instead, for a warning.
func OwnedEnv(environ []string) []string {
	var warnings []string
	for _, e := range environ {
		name, _, _ := strings.Cut(e, "=")
		if use := ownedEnv(name); use != "" {
			warnings = append(warnings, fmt.Sprintf("%s: set by quorate; %s", name, use))
		}
	}
	return warnings
}

func ownedEnv(name string) string {
	flag, found := strings.CutPrefix(name, "ETCD_")
	if !found {
		return ""
	}
	return instead(strings.ToLower(strings.ReplaceAll(flag, "_", "-")))
}

// agentsOwn are variables that concern the agent alone: an etcd that tells
// systemd READY=1 would speak for it, and quorate's own may hold secrets. The
// proxy is for stores and cloud APIs: etcd would send Raft traffic to it.
func agentsOwn(name string) bool {
	switch name {
	case "HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy":
		return true
	case "NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC", "LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES":
		return true
	}
	return strings.HasPrefix(name, "QUORATE_")
}

// argNames are the flags of a command line, by their environment names.
func argNames(args []string) map[string]bool {
	names := map[string]bool{}
	for _, a := range args {
		if strings.HasPrefix(a, "-") {
			name, _, _ := strings.Cut(strings.TrimLeft(a, "-"), "=")
			names[envName(name)] = true
		}
	}
	return names
}

// withoutSettings is the environment less all of etcd's settings. Only the
// consent to an unsupported processor stays: without it etcd says nothing.
func withoutSettings(environ []string) []string {
	return without(environ, func(name string) bool {
		return strings.HasPrefix(name, "ETCD_") && name != "ETCD_UNSUPPORTED_ARCH" || agentsOwn(name)
	})
}

// PodDomainVar tells the built-in etcd the domain whose pods it looks up in the Kubernetes API.
const PodDomainVar = "QUORATE_POD_DOMAIN"
