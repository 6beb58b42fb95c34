package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/doctor"
)

// doctorLimit exceeds the time that all checks take when peers and stores do not respond.
const doctorLimit = 5 * time.Minute

// typedSetting names a node's setting on the command line, or returns "" if that only says whom to ask.
func typedSetting(k *kong.Context) string {
	given := flagsOf(k)
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if given.typed(name) && !slices.Contains(credentialFlags, name) && !slices.Contains([]string{"agent", "agent-port", "output", "json"}, name) {
			return name
		}
	}
	if slices.Contains(k.Args, "--") {
		return "etcd-flags"
	}
	return ""
}

// preferDev points a doctor without settings at the running dev cluster.
func (c *doctorCmd) preferDev(to streams) {
	if local, found := readDevCluster(); found && local.Running() && c.Agent+c.Peers+c.File+c.Store+c.TLSDir+c.CertFile == "" {
		fmt.Fprintf(to.err, "using the dev cluster in %s\n", local.Dir)
		c.Agent, c.TLSDir = devAgent(local), local.OperatorDir()
	}
}

// askAgent prints the checks that the agent makes on its own machine.
func (c *doctorCmd) askAgent(ctx context.Context, to streams) error {
	if c.AgentFiles().Empty() {
		c.TLSDir = os.Getenv("QUORATE_AGENT_TLS_DIR")
	}
	settings, remove, err := app.WithTemporaryCerts(ctx, c.Config)
	defer remove()
	if err != nil {
		return err
	}
	switch own, isBackupOnly := config.OwnAgent(); {
	case !settings.AgentFiles().Empty():
	case isBackupOnly:
		settings = own
	case (c.File == "" || isSystemFile(c.File)) && defaultAgent().Exists(): // this machine's agent may have its keys from a flag
		settings, _ = settings.CompletedBy(defaultAgent()) // without them, the request says what is missing
		settings.AgentPort = c.AgentPort
	}
	raw, err := withProgress(to.err, "the agent is checking its machine", func() (json.RawMessage, error) {
		return fetch(ctx, targetOf(settings, c.Agent, doctorLimit), (*control.Client).Doctor)
	})
	if err != nil {
		return err
	}
	var answer struct{ Checks []doctor.Check }
	if json.Unmarshal(raw, &answer) != nil || len(answer.Checks) == 0 {
		return fmt.Errorf("the response of %s has no checks; is it an agent?", c.Agent)
	}
	return c.show(to, answer.Checks)
}
