package cli

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/dev"
	"github.com/quorate/quorate/internal/sys/slice"
)

// need is what a command must find before it can run. See neededBy.
type need uint8

const (
	needAgent    need = 1 << iota // an agent of the cluster
	needStore                     // the store, the cluster's name in it, and the keys
	needEtcd                      // etcd's client endpoints
	needDNS                       // the DNS zone
	needCA                        // the directory of the cluster's CAs
	needSettings                  // all settings of this node's agent; package config reads the file
	needDataDir                   // the data directory of this machine's agent

	needNothing need = 0 // neither the dev cluster nor the installed service applies
)

func (n need) has(other need) bool { return n&other != 0 }

// inputs are all that decides where a command's configuration comes from.
type inputs struct {
	needs need
	flags givenFlags
	// systemFile is the installed service's configuration file, or empty if there is none.
	systemFile string
	// recorded says that an agent on this machine has recorded its settings. They complete the
	// system file, or take its place.
	recorded bool

	// These take time or have side effects, so they are unknown until choose asks for them.
	dev   devState
	agent agentState
	file  fileState
	// store, cluster and dns are those of a valid file. The store is in canonical form.
	store, second, cluster, dns string
	// redirected says that the operator's variables lead the store's URL to another server than the node's do.
	redirected bool
	unnamed    unnamedState
}

// unnamedState says whether the store of --store holds a cluster with the default name.
type unnamedState uint8

const (
	unnamedUnknown unnamedState = iota
	unnamedNotSeen
	unnamedStored
)

// devState describes the dev cluster of the working directory or of QUORATE_DEV_DIR.
type devState uint8

const (
	devUnknown devState = iota
	devAbsent
	devStopped
	devRunning
)

// agentState says whether the command reaches an agent with its own flags and variables alone.
type agentState uint8

const (
	agentUnknown agentState = iota
	agentUnreachable
	agentReachable
)

// fileState describes the file that --config or QUORATE_CONFIG names, or else the system file.
type fileState uint8

const (
	fileUnknown fileState = iota
	fileInvalid
	fileValid
)

// givenFlags are the flags that are on the command line or in the environment, even if empty.
type givenFlags map[string]givenFlag

type givenFlag struct {
	value string // of a string flag; that of --store is in canonical form
	typed bool   // on the command line, and not only in the environment
}

// has reports whether one of the flags is given.
func (g givenFlags) has(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { _, given := g[name]; return given })
}

// typed reports whether one of the flags is on the command line.
func (g givenFlags) typed(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return g[name].typed })
}

// choice is the source of a command's configuration, or the input that is needed to choose it.
type choice string

const (
	findDevCluster choice = "find the dev cluster"
	probeAgent     choice = "probe the agent"
	loadFile       choice = "load the file"
	lookInStore    choice = "look for the default cluster in the store"

	fromFlags      choice = "only flags and variables"
	fromDevCluster choice = "the dev cluster"
	fromNamedFile  choice = "the named file"
	fromSystemFile choice = "the system file"

	// These are for a --store that is this node's.
	fromOwnStore    choice = "the node's credentials, cluster and keys"
	onlyCredentials choice = "only the node's credentials"

	// These are fromFlags with a message.
	ignoreStoppedDev  choice = "ignore the stopped dev cluster"
	ignoreInvalidFile choice = "ignore the invalid file"
	ignoreVariable    choice = "ignore QUORATE_CONFIG"

	refuseInvalidFile choice = "refuse the invalid file"
)

// choose decides which cluster a command acts on. It is pure. Here and in the functions that
// it calls, the first case that matches wins, so the order of the cases is the precedence.
func choose(in inputs) choice {
	switch named := in.flags["config"].value != ""; {
	case in.needs == needNothing:
		return fromFlags
	case in.needs == needSettings && named:
		return fromNamedFile
	case in.needs == needSettings && in.allowsSystemFile() && !in.flags.has("peers"):
		return fromSystemFile
	case in.needs == needSettings: // with --peers it works without the file, which must not add a store
		return fromFlags
	case named:
		return chooseNamed(in)
	}
	return chooseDefault(in)
}

// chooseNamed always obeys --config. QUORATE_CONFIG may be meant for this machine's agent
// only, so it gives way to a command that leads elsewhere.
func chooseNamed(in inputs) choice {
	switch typed := in.flags.typed("config"); {
	case in.file == fileUnknown:
		return loadFile
	case in.file == fileInvalid && typed:
		return refuseInvalidFile
	case in.file == fileInvalid: // a typo in the file must not lock the operator out
		return ignoreInvalidFile
	case typed:
		return fromNamedFile
	case in.leadsElsewhere() != "":
		return ignoreVariable
	case in.namesItsAgent() && in.agent == agentUnknown:
		return probeAgent
	case in.namesItsAgent() && in.agent == agentReachable:
		return fromFlags
	}
	return fromNamedFile
}

// chooseDefault completes a command that would find no cluster. A default must not redirect
// a command that works without it to another cluster, or add keys to it.
func chooseDefault(in inputs) choice {
	if !in.flags.allowDevCluster() || in.needs.has(needDataDir) {
		in.dev = devAbsent
	}
	agentSuffices := in.needs.has(needAgent) && !in.needs.has(needDNS)
	switch {
	case in.needs.has(needStore) && in.flags["store"].value != "" && !in.flags.has("file") && in.allowsNode():
		return chooseForStore(in)
	case in.namesItsCluster():
		return fromFlags
	case in.dev == devUnknown:
		return findDevCluster
	case in.dev == devAbsent && !in.allowsNode():
		return fromFlags
	case agentSuffices && in.agent == agentUnknown:
		return probeAgent
	case agentSuffices && in.agent == agentReachable:
		return fromFlags
	case in.dev == devRunning:
		return fromDevCluster
	case !in.allowsNode():
		return ignoreStoppedDev
	case in.file == fileUnknown:
		return loadFile
	case in.file == fileInvalid:
		return ignoreInvalidFile
	}
	return fromSystemFile
}

// chooseForStore completes a command that names a store. Another store gets nothing of this node's.
// If the store holds a cluster with the default name, a command without --cluster means that one.
func chooseForStore(in inputs) choice {
	given := in.flags["store"].value
	switch {
	case in.file == fileUnknown:
		return loadFile
	case in.file == fileInvalid, in.redirected, !config.SameStore(given, in.store) && !config.SameStore(given, in.second):
		return fromFlags
	case in.flags.has("cluster") && in.flags["cluster"].value != in.cluster:
		return onlyCredentials
	case in.flags.has("cluster"), in.cluster == config.DefaultCluster:
		return fromOwnStore
	case in.unnamed == unnamedUnknown:
		return lookInStore
	case in.unnamed == unnamedStored:
		return onlyCredentials
	}
	return fromOwnStore
}

// allowsNode reports whether the system file or the agent's record may be used. The record alone
// is no reason to probe --peers, which takes long if some are down.
func (in inputs) allowsNode() bool {
	return in.allowsSystemFile() || in.recorded && !in.flags.has("config") && !(in.needs == needAgent && in.flags.has("peers"))
}

// leaveDoctorToAgent reports that doctor has no settings of its own to try.
func (g givenFlags) leaveDoctorToAgent() bool {
	return g.typesOnly("output", "json", "user") && !g.has("config", "store", "peers")
}

// typesOnly says that the command line has no other flag.
func (g givenFlags) typesOnly(names ...string) bool {
	return !g.typed(slice.Without(slices.Collect(maps.Keys(g)), names)...)
}

// allowsSystemFile reports whether the system file may be used: --config and QUORATE_CONFIG
// turn it off, even when empty.
func (in inputs) allowsSystemFile() bool { return in.systemFile != "" && !in.flags.has("config") }

// allowDevCluster reports that the flags name neither other agents nor another cluster.
func (g givenFlags) allowDevCluster() bool {
	return !g.has("agent", "peers") && (!g.has("cluster") || g["cluster"].value == dev.Cluster)
}

// namesItsCluster reports whether the command has what it needs without a file or an agent.
func (in inputs) namesItsCluster() bool {
	switch {
	case in.needs.has(needDataDir):
		return in.flags.typed("data-dir")
	case in.needs.has(needCA):
		return in.flags.has("tls-dir")
	case in.needs.has(needStore):
		return in.flags.has("store", "file") // a journal's --file takes the place of the store
	case in.needs.has(needDNS):
		return in.flags.has("dns")
	}
	return in.needs == needEtcd // --endpoints has a default
}

// namesItsAgent reports whether the command says how to reach an agent, and needs nothing else from a file.
func (in inputs) namesItsAgent() bool {
	switch {
	case !in.needs.has(needAgent):
		return false
	case in.flags.has("store"): // it needs the file's keys
		return false
	case in.needs.has(needDNS) && !in.flags.has("dns"):
		return false
	}
	return in.flags.has("agent", "peers") || in.flags.typed("agent-port", "cert-file", "trusted-ca-file", "tls-dir")
}

// leadsElsewhere returns a flag on the command line that may name another cluster than the
// file's. That cluster must not get the file's name, keys, credentials or retention rules.
func (in inputs) leadsElsewhere() string {
	for _, name := range []string{"endpoints", "cacert", "cert", "tls-dir"} {
		if in.needs.has(needEtcd) && in.flags.typed(name) {
			return name
		}
	}
	differs := func(name, ours string) bool { return in.flags.typed(name) && in.flags[name].value != ours }
	switch {
	case differs("store", in.store):
		return "store"
	case differs("cluster", in.cluster) && in.flags.typed("store"):
		return "cluster"
	case differs("dns", in.dns):
		return "dns"
	}
	return ""
}
