package deploy

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Where things are on a host.
const (
	Base = "/opt/quorate"
	// Current leads to the release in force.
	Current = Base + "/current"
	// FilesDir holds what was uploaded beside program and configuration.
	FilesDir = Current + "/files"
	// UnitNote begins the service's file: by it we know our own.
	UnitNote = "written by quorate ssh deploy: run that again instead of changing this"
)

// Release is what one host is to run.
type Release struct {
	Cluster string
	DataDir string
	Binary  string // SHA-256
	Config  []byte // YAML, for --config
	Unit    []byte
	// Environment is an EnvironmentFile: root's alone.
	Environment []byte
	// Peers is the peers file; nil where the peers come from elsewhere.
	Peers []byte
	// Files are secrets and the like, by name: quorate's alone.
	Files map[string][]byte
	// Reread names the Files that the agent reads again while it runs. A change to any other restarts it.
	Reread []string
	// CAs names the Files that the client port and the peer port trust.
	CAs [2]string
	// Agent is the host's own, HOST:PORT; Source is where that finds its peers, as
	// --peers takes it; TLS are the flags by which a client reaches any of them.
	Agent, Source string
	TLS           []string
}

// Manifest is the release by its sums.
func (r Release) Manifest() hosts.Manifest {
	return hosts.Manifest{Cluster: r.Cluster, DataDir: r.DataDir, Binary: r.Binary, Config: hosts.Sum(slices.Concat(r.Config, r.ask())),
		Environment: hosts.Sum(slices.Concat(r.Environment, []byte(startVariable))), Unit: hosts.Sum(r.Unit), Files: r.filesSum(nil), Peers: hosts.Sum(r.Peers), StartupFiles: r.filesSum(r.Reread)}
}

// inventory lacks the version, which only a host can ask of the binary.
func (r Release) inventory() hosts.Inventory {
	i := hosts.Inventory{Settings: hosts.ParseSettings(r.Config), Variables: map[string]string{}, Files: map[string]string{},
		Peers: string(r.Peers), Verify: string(r.Files["verify.pem"]), TLS: [2]string{string(r.Files[r.CAs[0]]), string(r.Files[r.CAs[1]])}}
	for line := range strings.Lines(string(r.Environment)) {
		name, _, _ := strings.Cut(line, "=")
		i.Variables[name] = hosts.Sum([]byte(line))
	}
	for name, data := range r.Files {
		i.Files[name] = hosts.Sum(data)
	}
	return i
}

func (r Release) filesSum(except []string) string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(r.Files)), func(name string) bool { return slices.Contains(except, name) })
	if len(names) == 0 {
		return ""
	}
	all := sha256.New()
	for _, name := range names {
		fmt.Fprintf(all, "%s %d\n", name, len(r.Files[name]))
		all.Write(r.Files[name])
	}
	return hex.EncodeToString(all.Sum(nil))
}

// ask is a script that runs the host's own program against the host's own
// agent, whatever its port and certificates are, or against all of its peers'.
// The peers are in no argument: a registry's token is as good as a key.
func (r Release) ask() []byte {
	_, port, _ := net.SplitHostPort(r.Agent) // it was joined
	return fmt.Appendf(nil, `#!/bin/sh
# ask COMMAND …: quorate, told how to reach this host's agent
# ask others COMMAND …: the agents of all hosts
set -a
. %[1]s/environment
set +a
if [ "${1:-}" = explain ]; then exec %[1]s/quorate "$@" --config=%[1]s/config.yaml; fi
if [ "${1:-}" = others ]; then
  shift
  export QUORATE_PEERS=%[2]s
  exec %[1]s/quorate "$@"%[3]s
fi
# These must reach the agent even if config.yaml was damaged by hand.
case ${1:-} in status | leave | dns) exec %[1]s/quorate "$@"%[4]s ;; esac
export QUORATE_CONFIG=%[1]s/config.yaml QUORATE_AGENT=%[5]s
exec %[1]s/quorate "$@"
`, Current, human.ShellWord(r.Source), words("--agent-port="+port, r.TLS), words("--agent="+r.Agent, r.TLS), human.ShellWord(r.Agent))
}

// words are more words of a command in a script.
func words(first string, rest []string) string {
	return " " + strings.Join(slice.Map(append([]string{first}, rest...), human.ShellWord), " ")
}

// startVariable is the environment's last line: it tells of a process what it
// was started from. look.sh reads it of the one that runs.
const startVariable = "QUORATE_SSH_START"

func (r Release) environment() []byte {
	return fmt.Appendf(slices.Clone(r.Environment), "%s=%s\n", startVariable, r.Manifest().Start())
}

// contents are the release's files, and the order to write them in.
func (r Release) contents() (map[string][]byte, []string) {
	all := map[string][]byte{"manifest": []byte(r.Manifest().Text()), "config.yaml": r.Config, "environment": r.environment(),
		"quorate.service": r.Unit, "ask": r.ask()}
	if r.Peers != nil {
		all["peers.yaml"] = r.Peers
	}
	for name, data := range r.Files {
		all["files/"+name] = data
	}
	return all, slices.Sorted(maps.Keys(all))
}
