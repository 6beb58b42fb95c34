package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
)

// describesNoNode reports that explain has no settings to decide with, so it can only mean a running agent.
func (c *explainCmd) describesNoNode(given givenFlags) bool {
	asking := []string{"output", "look", "config", "agent-port", "keys", "tls-dir", "cert-file", "key-file", "trusted-ca-file"}
	return given.typesOnly(asking...) && c.Peers == "" && c.File == "" && (c.Output == "text" || c.Output == "json")
}

// askAgent prints the explanation of the agent that --agent names.
func (c *explainCmd) askAgent(ctx context.Context, out io.Writer) error {
	if c.printFlags != (printFlags{}) || c.Output != "text" && c.Output != "json" {
		return input.Bad(errors.New("agent: works with -o text or json only, and without the flags for running etcd yourself"))
	}
	if err := c.Unread(); err != nil {
		return input.Bad(err)
	}
	e, err := fetch(ctx, c.target(c.Agent), (*control.Client).Explain)
	if err != nil {
		return err
	}
	return c.show(out, e)
}

// askDefaultAgent prints the explanation of the agent that `quorate status` would ask.
func (c *explainCmd) askDefaultAgent(ctx context.Context, to streams) error {
	if err := c.Unread(); err != nil {
		return input.Bad(err)
	}
	t := c.target(os.Getenv("QUORATE_AGENT"))
	g := gathered{inputs: inputs{needs: needAgent}}
	if t.Agent != "" {
		g.flags = givenFlags{"agent": {value: t.Agent}}
	}
	g.recorded = t.Agent == "" && t.Files().Empty() && defaultAgent().Running()
	chosen := g.resolve(ctx, &t, to.err)
	fmt.Fprint(to.err, g.devNotice(chosen, "--agent "+devAgent(g.local))) // with --peers, explain asks no agent
	if chosen == fromDevCluster {
		t = config.Target{Peers: g.local.PeersURL(), TLSDir: g.local.OperatorDir(), AgentPort: c.AgentPort, Timeout: c.Look}
	}
	if chosen == fromSystemFile {
		t = targetOf(g.node, g.node.Host, c.Look)
	}
	if own, found := config.OwnAgent(); found && chosen == fromFlags && t.Agent == "" && t.Files().Empty() {
		t = config.Target{Agent: own.Host, AgentPort: own.AgentPort, CertFile: own.CertFile, KeyFile: own.KeyFile, TrustedCAFile: own.TrustedCAFile, Timeout: c.Look}
	}
	e, err := fetch(ctx, t, (*control.Client).Explain)
	if err != nil {
		return input.Bad(fmt.Errorf("no agent answers: %w\nName one with --agent, or give --peers to see what an agent would do on this machine", err))
	}
	fmt.Fprintf(to.err, "asked the agent of %s; --agent names another\n", e.Observation.Self.Name)
	return c.show(to.out, e)
}

func (c *explainCmd) target(agent string) config.Target { return targetOf(c.Config, agent, c.Look) }

// targetOf reaches an agent with a node's TLS settings.
func targetOf(c config.Config, agent string, timeout time.Duration) config.Target {
	tls := c.AgentFiles()
	t := config.Target{Agent: agent, AgentPort: c.AgentPort, Timeout: timeout, CertFile: tls.Cert, KeyFile: tls.Key, TrustedCAFile: tls.CA}
	if c.TLSDir != "" && pki.Check(c.TLSDir) != nil { // an issued certificate, as for other commands
		t.TLSDir = c.TLSDir
	}
	return t
}

func (c *explainCmd) show(out io.Writer, e control.Explanation) error {
	if c.Output == "json" {
		return writeJSON(out, e)
	}
	printExplanation(out, e)
	return nil
}
