package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/printed"
	"github.com/quorate/quorate/internal/sys/input"
)

// explainCmd looks at what `quorate run` would look at, and decides without
// acting, or is print mode (print.go).
type explainCmd struct {
	config.Config
	printFlags
	Agent  string        `placeholder:"HOST:PORT" help:"Ask this running agent for its last decision, instead of deciding here. If you give no settings, explain asks the local agent."`
	Output string        `short:"o" enum:"text,json,env,dropin,flags" default:"text" help:"Output format: text or json; to start etcd yourself, env, dropin (systemd) or flags."`
	Look   time.Duration `default:"4s" help:"How long to wait for other agents and the store. If you run etcd yourself, also how long a member must be unresponsive to count as dead (default ${default})."`
}

func (*explainCmd) needs() need { return needSettings }

func (c *explainCmd) Run(ctx context.Context, k *kong.Context, to streams) error {
	var problems []error
	if c.Look <= 0 {
		problems = append(problems, fmt.Errorf("look: %s: want a positive duration", c.Look))
	}
	if c.Wait < 0 {
		problems = append(problems, fmt.Errorf("wait: %s: want 0 or more", c.Wait))
	}
	if len(problems) > 0 {
		return input.Bad(errors.Join(append(problems, c.Filled(ctx).Validate()...)...))
	}
	if c.TLSDir != "" && c.Output != "text" && c.Output != "json" {
		return input.Bad(errors.New("keys, tls-dir: only a running agent renews their certificates; to run etcd yourself, give certificate files"))
	}
	if c.BackupOnly && (c.printFlags != (printFlags{}) || c.Output != "text" && c.Output != "json") {
		return input.Bad(errors.New("backup-only: does not start etcd or change its members; use -o text or -o json alone"))
	}
	asks := c.Agent != "" || c.describesNoNode(flagsOf(k))
	if asks && c.AgentFiles().Empty() {
		c.TLSDir = os.Getenv("QUORATE_AGENT_TLS_DIR")
	}
	with, remove, err := app.WithTemporaryCerts(ctx, c.Config)
	defer remove()
	if c.Config = with; err != nil {
		return err
	}
	if c.Agent != "" {
		return c.askAgent(ctx, to.out)
	}
	if asks {
		return c.askDefaultAgent(ctx, to)
	}
	w, err := app.Wire(ctx, version, c.Config, to.err)
	if err != nil {
		return err
	}
	if c.prints(ctx, w) {
		w.Warn(append(w.Config.WithoutAgent(), w.Kept...))
		return c.print(ctx, w, to)
	}
	w.Config = w.Config.Asked(ctx, c.Look)
	if w.Parts.Source != nil {
		w.Parts.Source = w.Config.Heard(w.Parts.Source)
	}
	w.Warn(append(w.Config.Warnings(), w.Kept...))
	e, err := agent.Look(ctx, w.Options, w.Parts, c.Look)
	if err != nil {
		return err
	}
	if c.Output == "text" || c.Output == "json" {
		return c.show(to.out, e)
	}
	start, ok := startOf(e)
	if !ok {
		return fmt.Errorf("etcd cannot be started yet: %s", e.Line)
	}
	return c.write(to.out, w, start)
}

// startOf is the start of etcd that the decision asks for, or that what runs
// already would need.
func startOf(e control.Explanation) (etcd.Start, bool) {
	for _, s := range e.Decision.Steps {
		if s, ok := s.(plan.StartEtcd); ok {
			return printed.StartOf(s), true
		}
	}
	running := e.Observation.Process.Running && (e.Decision.Verb == plan.VerbKeep || e.Decision.Verb == plan.VerbServe)
	return etcd.Start{}, running
}

func printExplanation(out io.Writer, e control.Explanation) {
	fmt.Fprintln(out, e.Line)
	if why := e.Observation.StoreError; why != "" {
		fmt.Fprintln(out, "  reading from the store fails:", why)
	}
	for _, other := range e.Observation.Others {
		fmt.Fprintln(out, "  a discovered peer belongs to another cluster:", other)
	}
	for _, d := range e.Observation.Distrusted {
		fmt.Fprintln(out, "  TLS prevents this agent from reaching", d)
	}
	for _, a := range e.Alternatives {
		mark := " no"
		switch {
		case a.Chosen:
			mark = "yes"
		case len(a.Decision.Steps) > 0:
			mark = "not now"
		}
		why := a.Decision.Reason
		if a.Decision.Detail != "" {
			why += " (" + a.Decision.Detail + ")"
		}
		fmt.Fprintf(out, "  %-34s %-8s %s\n", a.Choice, mark, why)
	}
}
