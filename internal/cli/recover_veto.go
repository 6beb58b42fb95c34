package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// claimLimit exceeds the time for which an agent waits for a veto.
const claimLimit = 35 * time.Second

// askForVeto shows whether the epoch's members object through the store, and refuses if they do
// and the operator has not overridden that. takeover is control.ClaimRequest's.
func (c *recoverCmd) askForVeto(ctx context.Context, out io.Writer, takeover cluster.Epoch) error {
	answer, err := withProgress(out, "Asking through the store whether the cluster is still running...", func() (control.ClaimAnswer, error) {
		return send(ctx, patient(c.Target, claimLimit), (*control.Client).Claim, control.ClaimRequest{Lost: c.Lost, Takeover: takeover})
	})
	var veto string
	switch {
	case err != nil && c.OverrideVeto && ctx.Err() == nil:
		fmt.Fprintf(out, "No answer: %v\n", err)
		return nil
	case err != nil:
		return err
	case answer.Veto != nil:
		veto = plan.DescribeVeto(*answer.Veto)
	case answer.LogGrows:
		veto = "the cluster is still uploading its Raft log"
	default:
		fmt.Fprintln(out, "No member has answered that it is.")
		if answer.Unasked != "" {
			fmt.Fprintf(out, "Members that reach only the other store were not asked (%s). Make sure that they are off, or that no client uses them.\n", answer.Unasked)
		}
		return nil
	}
	if !c.OverrideVeto {
		return fmt.Errorf("%w: veto: %s. Nothing was done. Repair the network or --peers, or stop those machines. "+
			"To end the running cluster and lose its latest writes, add --override-veto", control.ErrRefused, veto)
	}
	fmt.Fprintf(out, "VETO: %s. You override it: those members stop and move their data aside, so the cluster loses the writes that only they hold.\n", veto)
	return nil
}

// checkAgentless gives the agent's refusal before the question, or a warning if that is overridden.
func (c *recoverCmd) checkAgentless(out io.Writer, s plan.Stakes) error {
	if len(s.Agentless) > 0 && c.OverrideVeto {
		fmt.Fprintf(out, "WARNING: etcd still answers on %s, although the agents there do not. They can serve beside the new epoch until you stop them.\n", strings.Join(s.Agentless, ", "))
	}
	return agent.BesideQuorum(s, c.OverrideVeto)
}

// showFence says whom the claim cannot reach, and for how long a veto can still stop the recovery.
func (c *recoverCmd) showFence(out io.Writer, s plan.Stakes) {
	if len(s.Deaf) > 0 {
		fmt.Fprintf(out, "WARNING: no agent is known on %s. Without one, a member cannot veto, and may serve on beside the new epoch. Make sure that those machines are off.\n", strings.Join(s.Deaf, ", "))
	}
	if s.Wait > 0 && !c.OverrideVeto {
		fmt.Fprintf(out, "The members have up to %s more to veto. A veto cancels this recovery.\n", max(s.Wait.Round(time.Second), time.Second))
	}
}
