package losses

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/history"
	"github.com/quorate/quorate/internal/backup/salvage"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/slice"
)

// noteFile lies beside etcd's data, and moves with it into quarantine because of its prefix.
const noteFile = "quorate-quarantine.json"

// note is what is known about one quarantined data directory.
type note struct {
	Disk cluster.Disk `json:"disk"`
	// Charters are the later bootstrap records so far. Without a store only the newest is at hand.
	Charters []cluster.Charter `json:"charters,omitempty"`
	// Loss is set once it is in the journal.
	Loss *cluster.Loss `json:"loss,omitempty"`
	// Upload is set by a release that uploads lost writes. Data that an earlier one has quarantined is
	// uploaded only while its loss is open.
	Upload bool `json:"upload,omitempty"`
	// Diverged is nil until the data has been compared with the stored log.
	Diverged *bool `json:"diverged,omitempty"`
}

// inherited returns how much of the data an epoch has kept.
func (n note) inherited(e cluster.Epoch) plan.Inheritance {
	kept := plan.Inherited(n.Disk, e, n.Charters)
	if n.Diverged != nil && *n.Diverged && !kept.Rewound {
		return plan.Inheritance{Unknown: true, LacksBase: kept.LacksBase}
	}
	return kept
}

// BeforeQuarantine records what is known about the data, which its files alone do not tell.
// d is nil for data that can hold no lost write.
func (ls *Losses) BeforeQuarantine(d *cluster.Disk) error {
	if d == nil {
		return nil
	}
	return node.WriteJSON(filepath.Join(ls.Etcd.DataDir, noteFile), note{Disk: *d, Upload: true})
}

func scopeOf(o plan.Observation) scope {
	c := o.Ledger.Charter.Value()
	return scope{c.Epoch, c.Takeovers, strings.Join(o.Disk.Aside, "/")}
}

// Run checks the quarantined data after each quarantine and in each new epoch, until ctx ends.
func (ls *Losses) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-ls.kick:
		}
		o := ls.Latest().Observation
		check := func(dir string) error { return ls.check(ctx, dir, o.Ledger.Charter.Value()) }
		err := errors.Join(slice.Map(etcd.Quarantined(ls.DataDir, ls.Etcd.DataDir), check)...)
		if ls.JobResult("checking quarantined data for lost writes", err); err != nil {
			clock.Sleep(ctx, 2*time.Second)
			continue
		}
		ls.mu.Lock()
		ls.checked = scopeOf(o)
		ls.mu.Unlock()
		ls.Wake()
		node.Signal(ls.upload)
	}
}

// check reports the writes in dir that the current epoch lacks. It is safe to repeat.
func (ls *Losses) check(ctx context.Context, dir string, current cluster.Charter) error {
	var n note
	path := filepath.Join(dir, noteFile)
	switch err := node.ReadJSON(path, &n); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("reading %s: %w", path, err)
	case n.Loss != nil, current.Epoch == 0, n.Disk.Stamp.Place().Compare(current.Place()) == cluster.AnotherCluster:
		return nil
	}
	n.Charters = plan.StillValid(n.Charters, current)
	known := len(n.Charters)
	if err := ls.readCharters(ctx, &n, current); err != nil {
		return err
	}
	compares := n.Upload && n.Diverged == nil && n.Disk.Epoch() < current.Epoch && ls.Vault.Store != nil
	if compares {
		if err := ls.compare(ctx, dir, &n); err != nil {
			return err
		}
	}
	if loss, lost := measure(dir, n.inherited(current.Epoch)); lost {
		loss.Node, loss.Path, loss.Epoch, loss.MissingIn, loss.At = ls.Name, dir, n.Disk.Epoch(), current.Epoch, time.Now().UTC()
		if ls.Vault.Store != nil {
			loss.Salvage.Since = loss.At
		}
		if err := ls.report(ctx, loss); err != nil {
			return err
		}
		ls.Log.Error("quarantined data holds writes that the current epoch lacks; salvage what you need, then run `quorate acknowledge`",
			"path", dir, "epoch", loss.Epoch, "first_revision", loss.FirstRevision, "last_revision", loss.LastRevision, "uncertain", loss.Uncertain)
		n.Loss = &loss
	} else if len(n.Charters) == known && !compares {
		return nil
	}
	return node.WriteJSON(path, n)
}

// reportStoredEnd reports what the store holds beyond the reverted disk that the next epoch began from.
func (ls *Losses) reportStoredEnd(ctx context.Context, st *archive.Archive, n note) error {
	d := n.Disk
	i := slices.IndexFunc(n.Charters, func(c cluster.Charter) bool { return c.Epoch == d.Epoch()+1 && c.Seed.Reverted })
	if i < 0 {
		return nil
	}
	tip, err := history.ReadTip(ctx, st.Sealed, st.Log, d.Epoch(), cluster.LogEnd{})
	if seed := n.Charters[i].Seed; err != nil || tip.Index() <= seed.Index && !(d.MemberID == seed.Member && (d.OffHistory || *n.Diverged)) {
		return err
	}
	loss := cluster.AbandonedHistory(d.Epoch(), tip.History, time.Now())
	loss.EpochNonce, loss.MissingIn = d.Stamp.Place().Nonce, n.Charters[len(n.Charters)-1].Epoch
	return ls.Add(ctx, loss)
}

// compare sets n.Diverged, and reports stored writes that a revert has left behind.
func (ls *Losses) compare(ctx context.Context, dir string, n *note) error {
	st := ls.Archive(ls.Vault.Store, ls.Vault.Seal)
	diverged, err := salvage.Read(st, ls.dataIn(dir, *n, plan.Inheritance{})).Diverged(ctx)
	if n.Diverged = &diverged; err != nil {
		return err
	}
	return ls.reportStoredEnd(ctx, st, *n)
}

// Add reports a loss that another component has found, unless it is known.
func (ls *Losses) Add(ctx context.Context, loss cluster.Loss) error {
	if slices.ContainsFunc(ls.All(), func(l cluster.Loss) bool { return loss.Same(l) && !loss.Updates(l) }) {
		return nil
	}
	switch loss.Cause {
	case cluster.CauseRestore:
		ls.Log.Warn(loss.String())
	case cluster.CauseDataLost:
		loss.Last, _ = ls.readLast(ctx, loss, quickRead) // RunLastStates tries again, without a limit
		ls.Log.Error(loss.String() + ". `quorate status` gives the command that restores it")
	default:
		ls.Log.Error(loss.String() + "; salvage what you need, then run `quorate acknowledge`")
	}
	return ls.report(ctx, loss)
}

// report makes a loss known here, to the current epoch's members, and in the journal.
func (ls *Losses) report(ctx context.Context, loss cluster.Loss) error {
	if err := ls.merge([]cluster.Loss{loss}); err != nil {
		return err
	}
	if ls.Store != nil {
		if err := ls.Store.AnnounceLoss(ctx, loss); err != nil {
			return err
		}
	}
	return ls.Journal(ctx, loss)
}

// readCharters adds the bootstrap records from the data's epoch to the current one.
func (ls *Losses) readCharters(ctx context.Context, n *note, current cluster.Charter) error {
	for e := min(n.Disk.Epoch(), current.Epoch); e <= current.Epoch; e++ { // a takeover may have reused the data's number, or an earlier one
		switch {
		case slices.ContainsFunc(n.Charters, func(c cluster.Charter) bool { return c.Epoch == e }):
		case e == current.Epoch:
			n.Charters = append(n.Charters, current)
		case ls.Store != nil:
			c, err := ls.Store.CharterOf(ctx, e)
			if err == nil {
				n.Charters = append(n.Charters, c)
			} else if !errors.Is(err, ledger.ErrNone) {
				return err
			}
		}
	}
	return nil
}
