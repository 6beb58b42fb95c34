package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/dev"
	"github.com/quorate/quorate/internal/store"
)

// hasSystemFile reports whether systemFile may be used: --config and QUORATE_CONFIG turn
// it off, even when empty.
func hasSystemFile(k *kong.Context) bool {
	_, err := os.Stat(systemFile())
	return err == nil && !isGiven(k, "config")
}

// needsSystemFile reports whether a command with an agent's settings falls back to
// systemFile. With --peers it works without the file, which must then not add a store to it.
func needsSystemFile(k *kong.Context) bool {
	return slices.Contains([]string{"run", "explain", "doctor"}, k.Selected().Path()) && !isGiven(k, "peers") && hasSystemFile(k)
}

// nodeFile gives an operating command --config. A flag takes its value from the file if it
// has a `key` tag, or the name and variable of a key.
type nodeFile struct {
	ConfigFile string `name:"config" env:"QUORATE_CONFIG" placeholder:"FILE" help:"A node's configuration file, from which this command takes the cluster's addresses, store and keys. Default: ${config_default=the installed service's, such as /etc/quorate/config.yaml, if the command would otherwise find no cluster}."`
	// inherited are the flags that were set from the file.
	inherited map[string]bool
}

// operating is a command that embeds nodeFile.
type operating interface {
	inherit(ctx context.Context, k *kong.Context, warnings io.Writer) error
}

func (f *nodeFile) inherit(ctx context.Context, k *kong.Context, warnings io.Writer) error {
	path := f.ConfigFile
	if path == "" {
		local, found := devCluster(k)
		if !found && !hasSystemFile(k) || namesItsCluster(ctx, k) {
			return nil
		}
		if found && local.Running() {
			fmt.Fprintln(warnings, "using the dev cluster in", local.Dir)
			files := local.OperatorFiles()
			return f.use(k, config.Config{ServerTLS: config.ServerTLS{CertFile: files.Cert, KeyFile: files.Key, TrustedCAFile: files.CA},
				Membership: config.Membership{Cluster: dev.Cluster, Peers: local.PeersURL(), Store: local.StoreURL()}})
		}
		if !hasSystemFile(k) {
			fmt.Fprintf(warnings, "the dev cluster in %s is stopped; `quorate dev` resumes it\n", local.Dir)
			return nil
		}
		path = systemFile()
	}
	added := useServiceEnvironment(path, warnings)
	node, err := config.Load(path)
	unset(added, "QUORATE_") // node has them now, and they must not count as the operator's own
	switch {
	case err != nil && onCommandLine(k, "config"):
		return err
	case err != nil: // a typo in the file must not lock the operator out
		fmt.Fprintf(warnings, "warning: ignoring %s: %v\n", path, err)
		return nil
	}
	if f.ConfigFile != "" && !onCommandLine(k, "config") { // the variable may be meant for this machine's agent only
		if flag := leadsElsewhere(k, node); flag != "" {
			fmt.Fprintf(warnings, "QUORATE_CONFIG is not used, because --%s may name another cluster; pass --config to use the file\n", flag)
			unset(added, "")
			return nil
		}
		if namesItsAgent(k) && agentAnswers(ctx, k) {
			return nil
		}
	}
	if r, ok := selected[asksEtcd](k); ok && f.ConfigFile != "" {
		r.useNode(ctx, k, node)
	} else if ok {
		node.ServerTLS, node.EtcdUser, node.EtcdPasswordFile = config.ServerTLS{}, "", "" // the default endpoint works without a file
	}
	return f.use(k, node)
}

// use sets the flags that were not given from the node's settings.
func (f *nodeFile) use(k *kong.Context, node config.Config) error {
	values, err := node.Values()
	f.inherited = map[string]bool{}
	for _, flag := range k.Flags() {
		value, known := values[keyOf(flag)]
		if !known || isGiven(k, flag.Name) {
			continue
		}
		if v := reflect.ValueOf(value); !v.IsZero() || node.File != "" { // a dev cluster sets few keys
			flag.Target.Set(v)
			f.inherited[flag.Name] = true
		}
	}
	if t, ok := selected[asksAgents](k); ok {
		t.UseNode(node)
	}
	return err
}

// keyOf is the configuration key that a flag of an operating command is read from.
func keyOf(flag *kong.Flag) string {
	if key := flag.Tag.Get("key"); key != "" || len(flag.Envs) == 0 {
		return key
	}
	return flag.Name
}

func (r *reach) useNode(ctx context.Context, k *kong.Context, node config.Config) {
	if !isGiven(k, "endpoints") {
		r.Endpoints = []string{net.JoinHostPort(cmp.Or(node.Filled(ctx).Host, "127.0.0.1"), strconv.Itoa(node.ClientPort))}
	}
}

// namesItsCluster reports whether the command works without a file. A default file must
// not redirect such a command to another cluster, or add keys to it.
func namesItsCluster(ctx context.Context, k *kong.Context) bool {
	if k.Selected().Parent.Name == "tls" {
		return isGiven(k, "tls-dir")
	}
	return isGiven(k, "store", "file", "dns") || k.Selected().Name == "proxy" || k.Selected().Parent.Name != "dns" && agentAnswers(ctx, k)
}

// agentAnswers reports whether the command reaches an agent without a file.
func agentAnswers(ctx context.Context, k *kong.Context) bool {
	t, asks := selected[asksAgents](k)
	return asks && withAgent(ctx, t.Self(), func(ctx context.Context, a *control.Client) error { _, err := a.Report(ctx); return err }) == nil
}

// namesItsAgent reports whether the command says how to reach an agent, and needs nothing else from a file.
func namesItsAgent(k *kong.Context) bool {
	if isGiven(k, "store") || k.Selected().Parent.Name == "dns" && !isGiven(k, "dns") {
		return false
	}
	return isGiven(k, "agent", "peers") || onCommandLine(k, "agent-port", "cert-file", "trusted-ca-file", "tls-dir")
}

// leadsElsewhere returns a flag on the command line that may name another cluster than the
// node's. That cluster must not get the node's name, keys, credentials or retention rules.
func leadsElsewhere(k *kong.Context, node config.Config) string {
	for _, flag := range k.Flags() {
		other := false
		switch value := flag.Target.String(); flag.Name {
		case "endpoints", "cacert", "cert":
			other = true
		case "tls-dir":
			_, other = selected[asksEtcd](k)
		case "store":
			other = store.Canonical(value) != store.Canonical(node.Store)
		case "cluster":
			other = value != node.Cluster && onCommandLine(k, "store")
		case "dns":
			other = value != node.DNS
		}
		if other && onCommandLine(k, flag.Name) {
			return flag.Name
		}
	}
	return ""
}

// devCluster returns the dev cluster, unless the command names other agents or another cluster.
func devCluster(k *kong.Context) (dev.State, bool) {
	another := func(f *kong.Flag) bool { return f.Name == "cluster" && f.Target.String() != dev.Cluster }
	if isGiven(k, "agent", "peers") || isGiven(k, "cluster") && slices.ContainsFunc(k.Flags(), another) {
		return dev.State{}, false
	}
	dir, _ := filepath.Abs(cmp.Or(os.Getenv("QUORATE_DEV_DIR"), "quorate-dev"))
	s, err := dev.Read(dir)
	return s, err == nil
}

// selected returns the chosen command as a T.
func selected[T any](k *kong.Context) (T, bool) {
	command, ok := k.Selected().Target.Addr().Interface().(T)
	return command, ok
}

// asksAgents is a command that embeds config.Target.
type asksAgents interface {
	UseNode(config.Config)
	Self() config.Target
}

// asksEtcd is a command that embeds reach.
type asksEtcd interface {
	useNode(context.Context, *kong.Context, config.Config)
}

func onCommandLine(k *kong.Context, names ...string) bool {
	return slices.ContainsFunc(k.Path, func(p *kong.Path) bool { return p.Flag != nil && !p.Resolved && slices.Contains(names, p.Flag.Name) })
}

// isGiven reports whether one of the flags is on the command line or in the environment.
func isGiven(k *kong.Context, names ...string) bool {
	return slices.ContainsFunc(k.Flags(), func(f *kong.Flag) bool {
		return slices.Contains(names, f.Name) &&
			(onCommandLine(k, f.Name) || slices.ContainsFunc(f.Envs, func(env string) bool { _, set := os.LookupEnv(env); return set }))
	})
}
