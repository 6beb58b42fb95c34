package agents

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// The operator logs in to a machine, and sends its agent the requests that the commands send with --yes.

const (
	commandLimit = 3 * time.Minute
	keyToken     = "of the machine"
)

// command runs one and adds it to the trace.
func (w *world) command(m *machine, line string, send func(context.Context, *control.Client) error) error {
	w.note(nil, "on %s: quorate %s", m.label, line)
	ctx, cancel := context.WithTimeout(w.ctx, commandLimit)
	defer cancel()
	err := send(ctx, control.NewClient(m.agentURL(), &http.Client{Transport: m}).WithKeyToken(keyToken))
	w.note(nil, "on %s: quorate %s: %v", m.label, strings.Fields(line)[0], cmp.Or(err, errors.New("done")))
	return err
}

// status is what `quorate status` shows on the machine, if its agent answers.
func (m *machine) status() (s control.Status, answers bool) {
	if a := m.agent(); a != nil {
		return a.Status(), true
	}
	return s, false
}

// recovery is the flags of `quorate recover`.
type recovery struct {
	lost         []string
	backup       string
	empty        bool
	fromCopy     bool
	overrideVeto bool
}

func (r recovery) String() string {
	line := "recover"
	for flag, given := range map[string]bool{" --from-copy": r.fromCopy, " --empty": r.empty, " --override-veto": r.overrideVeto,
		" --backup " + r.backup: r.backup != "", " --lost " + strings.Join(r.lost, ","): len(r.lost) > 0} {
		if given {
			line += flag
		}
	}
	return line
}

func lost(ms ...*machine) (r recovery) {
	for _, m := range ms {
		r.lost = append(r.lost, m.name)
	}
	return r
}

func (r recovery) overriding() recovery {
	r.overrideVeto = true
	return r
}

var (
	errVetoed    = errors.New("vetoed")
	errHasQuorum = errors.New("the cluster has quorum")
)

// recover asks for a veto, and then authorizes the recovery or the takeover.
func (w *world) recover(m *machine, r recovery) error {
	return w.command(m, r.String(), func(ctx context.Context, c *control.Client) error {
		o, err := r.preview(ctx, c)
		if err != nil {
			return err
		}
		stakes := plan.AtStake(o, cluster.Verdict{Lost: r.lost, Backup: r.backup, Empty: r.empty})
		claim := control.ClaimRequest{Lost: r.lost}
		switch {
		case stakes.Lives:
			return errHasQuorum
		case stakes.Obstacle != "":
			return errors.New(stakes.Obstacle)
		case r.fromCopy && stakes.Continues:
			return errors.New(plan.NoTakeoverNeeded)
		case r.fromCopy:
			claim.Takeover = stakes.Epoch
		}
		if o.Settings.HasLedger() {
			if err := r.askForVeto(ctx, c, claim); err != nil {
				return err
			}
		}
		w.noteOrder(m, stakes, r)
		if q := r.request(); r.fromCopy {
			_, err = c.TakeOver(ctx, control.TakeoverRequest{RecoverRequest: q, Epoch: stakes.Epoch, Number: o.Copy.Takeovers})
		} else {
			_, err = c.Recover(ctx, q)
		}
		return err
	})
}

func (r recovery) askForVeto(ctx context.Context, c *control.Client, claim control.ClaimRequest) error {
	switch answer, err := c.Claim(ctx, claim); {
	case r.overrideVeto:
	case err != nil:
		return err
	case answer.Veto != nil || answer.LogGrows:
		return errVetoed
	}
	return nil
}

func (w *world) noteOrder(m *machine, s plan.Stakes, r recovery) {
	w.with(func() {
		w.orders = append(w.orders, order{at: m, given: time.Now(), epoch: s.Epoch, continues: s.Continues, fromCopy: r.fromCopy, overrideVeto: r.overrideVeto,
			discards: r.empty || r.backup != ""})
	})
}

func (r recovery) request() control.RecoverRequest {
	return control.RecoverRequest{Lost: r.lost, Backup: r.backup, Empty: r.empty, OverrideVeto: r.overrideVeto, By: "operator"}
}

// authorize sends only the command's last request, as another program may.
func (w *world) authorize(m *machine, r recovery) error {
	return w.command(m, r.String(), func(ctx context.Context, c *control.Client) error {
		v, err := c.Recover(ctx, r.request())
		if err == nil {
			w.noteOrder(m, plan.Stakes{Epoch: v.Epoch}, r)
		}
		return err
	})
}

// preview returns the facts that the command shows. A takeover adds the members that it gives up.
func (r *recovery) preview(ctx context.Context, c *control.Client) (plan.Observation, error) {
	if r.fromCopy {
		p, err := c.PreviewTakeover(ctx)
		r.lost = slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.lost, p.Lost))))
		return p.Observation, err
	}
	e, err := c.Explain(ctx)
	if second := e.Observation.Copy; second.StoreDown && second.Failing == "" {
		err = errors.New("the store does not answer, but the second store does")
	}
	return e.Observation, err
}

// unheard returns the members that do not answer the machine with their data.
func (m *machine) unheard() (r recovery) {
	if a := m.agent(); a != nil {
		for _, member := range plan.AtStake(a.Explain().Observation, cluster.Verdict{}).Members {
			if !member.Holds {
				r.lost = append(r.lost, member.Name)
			}
		}
	}
	return r
}

func (w *world) rewind(m *machine, at any) error {
	return w.command(m, fmt.Sprint("rewind --at ", at), func(ctx context.Context, c *control.Client) error {
		p, err := c.PreviewRewind(ctx, control.RewindQuery{At: fmt.Sprint(at)})
		if err == nil {
			_, err = c.Rewind(ctx, control.RewindRequest{Epoch: p.Epoch, Seed: p.Seed, By: "operator"})
		}
		return err
	})
}

func (w *world) swapStores(m *machine) error {
	return w.command(m, "swap-stores", func(ctx context.Context, c *control.Client) error {
		s, err := c.Status(ctx)
		if err != nil || s.Stores == nil {
			return cmp.Or(err, errors.New("there is no second store"))
		}
		_, err = c.SwapStores(ctx, control.SwapRequest{Number: s.Stores.Takeovers + 1, By: "operator"})
		return err
	})
}

func (w *world) pause(m *machine) error {
	return w.command(m, "pause --for 1h", func(ctx context.Context, c *control.Client) error {
		_, err := c.Pause(ctx, control.PauseRequest{For: time.Hour, Reason: "investigating", Holder: "operator"})
		return err
	})
}

func (w *world) resume(m *machine) error {
	return w.command(m, "resume", func(ctx context.Context, c *control.Client) error {
		_, err := c.Resume(ctx, control.ResumeRequest{Holder: "operator"})
		return err
	})
}

func (w *world) roll(m *machine) error {
	w.with(func() { w.rollAsked = true })
	return w.command(m, "roll", func(ctx context.Context, c *control.Client) error {
		_, err := c.Roll(ctx, control.RollRequest{Kind: cluster.RollRestart, By: "operator"})
		return err
	})
}

func (w *world) acknowledge(m *machine) error {
	w.with(func() { w.acknowledgedAt = time.Now() })
	w.readStatus()
	return w.command(m, "acknowledge", func(ctx context.Context, c *control.Client) error {
		_, err := c.Acknowledge(ctx, control.AcknowledgeRequest{By: "operator"})
		return err
	})
}

func (w *world) backup(m *machine) (b cluster.Backup, err error) {
	err = w.command(m, "backup create", func(ctx context.Context, c *control.Client) error {
		b, err = c.Backup(ctx, control.BackupRequest{})
		return err
	})
	return b, err
}

// newestBackup returns the key of the first line of `quorate backup list`, or "".
func (w *world) newestBackup(m *machine) (key string) {
	_ = w.command(m, "backup list", func(ctx context.Context, c *control.Client) error {
		all, err := c.Backups(ctx)
		if len(all) > 0 {
			key = all[0].Key
		}
		return err
	})
	return key
}
