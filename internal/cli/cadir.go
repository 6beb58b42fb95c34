package cli

import (
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
)

// useCADir lets a command that talks to a cluster take the agents' own --tls-dir. Whoever can read
// the CA's key may issue any certificate, so the command issues itself one in a temporary directory.
func useCADir(k *kong.Context) (remove func(), err error) {
	remove = func() {}
	role, name := pki.Operator, operator()
	if _, ok := selected[asksEtcd](k); ok {
		role = pki.Client
	} else if _, ok := selected[asksAgents](k); !ok {
		return remove, nil
	}
	for _, flag := range k.Flags() {
		if flag.Name != "tls-dir" {
			continue
		}
		if dir := os.Getenv("QUORATE_TLS_DIR"); role == pki.Operator && asksLocalAgentPlainly(k) && pki.Check(dir) == nil {
			flag.Target.SetString(dir)
		}
		if !pki.IsCADir(flag.Target.String()) {
			continue
		}
		issued, err := os.MkdirTemp("", "quorate-tls-")
		if err != nil {
			return remove, input.Bad(fmt.Errorf("tls-dir: issuing a temporary certificate: %w; set TMPDIR to a writable directory", err))
		}
		remove = func() { _ = os.RemoveAll(issued) }
		if err := issueFor(k, flag.Target.String(), issued, name, role); err != nil {
			return remove, input.Bad(fmt.Errorf("tls-dir: issuing a temporary certificate: %w; run this as a user that can read the CA's key, or use a directory written by `quorate tls issue`", err))
		}
		caDirs.Store(flag, flag.Target.String())
		flag.Target.SetString(issued)
	}
	return remove, nil
}

// caDirs holds the values that useCADir has replaced, by *kong.Flag.
var caDirs sync.Map

// asGiven returns a flag's value for a printed command. A temporary certificate is gone by the time that runs.
func asGiven(flag *kong.Flag) any {
	if dir, replaced := caDirs.Load(flag); replaced {
		return dir
	}
	return flag.Target.Interface()
}

// asksLocalAgentPlainly reports that the command has no TLS settings and names no agent, so that
// the variable of this machine's agent applies.
func asksLocalAgentPlainly(k *kong.Context) bool {
	t, _ := selected[asksAgents](k)
	flags := flagsOf(k)
	if flags.has("agent") || flags.typed("peers") {
		return false
	}
	if os.Getenv("QUORATE_TLS_DIR") == "" || !t.Self().Files().Empty() {
		return false
	}
	_, found := readDevCluster()
	return !found || !flags.allowDevCluster()
}

// issueFor issues a certificate that outlasts the command. One that serves may run for months.
func issueFor(k *kong.Context, dir, out, name string, role pki.Role) error {
	if k.Selected().Name == "proxy" || onCommandLine(k, "web") {
		return pki.Issue(dir, out, name, role, 365*24*time.Hour)
	}
	return pki.IssueTemporary(dir, out, name, role)
}
