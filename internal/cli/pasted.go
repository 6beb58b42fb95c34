package cli

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/dev"
	"github.com/quorate/quorate/internal/sys/human"
)

// reachingFlags say which agent a command asks, and how.
var reachingFlags = []string{"config", "agent", "peers", "agent-port", "timeout", "tls-dir", "cert-file", "key-file", "trusted-ca-file", "server-name"}

// credentialFlags are those of them that give a certificate.
var credentialFlags = []string{"config", "keys", "tls-dir", "cert-file", "key-file", "trusted-ca-file"}

// clusterFlags returns those of the reachingFlags that were typed, quoted for a shell, to append to a printed command.
func clusterFlags(k *kong.Context) (text string) {
	for _, f := range k.Flags() {
		if slices.Contains(reachingFlags, f.Name) && onCommandLine(k, f.Name) {
			text += flagText(f.Name, asGiven(f))
		}
	}
	return text
}

// paste completes the commands that status prints, so that they reach the same cluster.
// The zero value leaves them as they are.
type paste struct {
	sudo   bool
	agent  string // flags for a command that asks an agent
	store  string // flags for a command that reads the store
	config string // --config, for a command that works on this node
	etcd   string // flags for the built-in etcdctl
	tls    string // those of agent that `doctor --agent` takes too
	remote bool   // this machine may be no node, so a command for a node is run elsewhere, as root
	where  string // to run them, if not here: "on a"
}

// pasteFor repeats how this invocation found the cluster that s describes.
func pasteFor(k *kong.Context, f nodeFile, s control.Status) paste {
	p := paste{sudo: underSudo()}
	for _, flag := range k.Flags() {
		// A variable may have been set for this one command, so it becomes a flag too.
		if !slices.Contains(reachingFlags, flag.Name) || !isGiven(k, flag.Name) || flag.Name == "config" && f.inherited == nil {
			continue
		}
		text := flagText(flag.Name, asGiven(flag))
		if p.agent += text; flag.Name == "config" {
			p.config = text
		}
		if slices.Contains(credentialFlags, flag.Name) {
			p.tls += text
		}
	}
	p.store, p.etcd = p.config, p.config
	p.remote = p.config == "" && (isGiven(k, "agent") || onCommandLine(k, "peers")) // the chart's pods have QUORATE_PEERS
	_, err := os.Stat(systemFile())
	findsStore := f.inherited != nil || err == nil && !isGiven(k, "agent", "peers")
	if !findsStore && !isGiven(k, "agent", "peers", "agent-port", "config") {
		own := defaultAgent()
		_, inDev := readDevCluster()
		findsStore = !inDev && config.SameStore(own.Setting("store"), s.StoreURL) && cmp.Or(own.Setting("cluster"), config.DefaultCluster) == s.Cluster
	}
	if !findsStore && s.StoreURL != "" {
		p.store = flagText("store", s.StoreURL) + flagText("cluster", s.Cluster)
		if f.KeysDir != "" {
			p.store += flagText("keys", f.KeysDir)
		} else if s.IdentityFile != "" {
			p.store += flagText("backup-identity-file", cmp.Or(os.Getenv("QUORATE_BACKUP_IDENTITY_FILE"), s.IdentityFile))
		}
		if s.KMS != "" {
			p.store += flagText("backup-kms", s.KMS)
		}
	}
	return p
}

func underSudo() bool { return os.Geteuid() == 0 && os.Getenv("SUDO_USER") != "" }

// pasteOnHost is for a status that was fetched through SSH.
func pasteOnHost(s control.Status) paste {
	p := paste{sudo: true, where: "on one of the hosts"}
	if i := slices.IndexFunc(s.Nodes, func(n control.Node) bool { return n.Agent != "" }); i >= 0 {
		p.where = "on a host whose agent responds, such as " + s.Label(s.Nodes[i])
	}
	return p
}

// pasteForDev is for any terminal, whatever its working directory.
func pasteForDev(d dev.State) paste {
	p := paste{agent: flagText("peers", d.PeersURL()), store: flagText("store", d.StoreURL()) + flagText("cluster", dev.Cluster)}
	p.etcd = flagText("endpoints", d.Endpoints())
	if d.TLS {
		p.tls = flagText("tls-dir", d.OperatorDir())
		p.etcd += flagText("keys", d.OperatorDir())
		p.agent += p.tls
	}
	return p
}

var quotedInText = regexp.MustCompile("`quorate [^`\n]+`")

// command completes one command line. One that needs nothing of the cluster is left alone.
func (p paste) command(line string) string {
	isForNode := control.NodeCommand.MatchString(line)
	p.sudo = p.sudo || isForNode && p.remote
	switch arguments, isEtcdctl := strings.CutPrefix(line, "quorate etcdctl"); {
	case isEtcdctl: // after its command, etcdctl would reject quorate's flags
		return p.prefix() + "quorate etcdctl" + p.etcd + arguments
	case control.AgentCommand.MatchString(line):
		return p.prefix() + line + p.agent
	case control.StoreCommand.MatchString(line):
		return p.prefix() + line + p.store
	case isForNode:
		return p.prefix() + line + p.config
	}
	return line
}

// atAgent completes a command for one particular agent, which may not be the one that was asked.
func (p paste) atAgent(line, agentURL string) string {
	_, address, _ := strings.Cut(agentURL, "://")
	return p.prefix() + line + flagText("agent", address) + p.tls
}

// inText completes every command in backticks.
func (p paste) inText(text string) string {
	return quotedInText.ReplaceAllStringFunc(text, func(quoted string) string { return "`" + p.command(strings.Trim(quoted, "`")) + "`" })
}

func (p paste) prefix() string {
	if p.sudo {
		return "sudo "
	}
	return ""
}

func flagText(name string, value any) string {
	return " --" + name + "=" + human.ShellWord(fmt.Sprint(value))
}
