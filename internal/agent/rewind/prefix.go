package rewind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/etcd/putback"
	"github.com/quorate/quorate/internal/kubedata"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/human"
)

const (
	// previewLasts is how long the agent keeps a preview's plan for the operator to confirm it.
	previewLasts = 15 * time.Minute
	// askLimit bounds one question to etcd or to the ledger.
	askLimit = 15 * time.Second
)

// Extraction asks for the keys under a prefix as they were, in a new keyfile. The directory of
// that file is free for temporary ones.
type Extraction struct {
	At     string
	Prefix []byte
	File   string
}

// Extracted says which state the keys are of.
type Extracted struct {
	Point    cluster.Point
	AfterEnd bool // At is a time after everything stored
	Warnings []string
}

// Extractor carries out an Extraction.
type Extractor func(context.Context, Extraction) (Extracted, error)

// PrefixParts are what a PrefixRewinder asks of the other components.
type PrefixParts struct {
	Backups interface {
		Unshipped() (time.Duration, bool)
		Backup(context.Context, control.BackupRequest) (cluster.Backup, error)
	}
	Extract Extractor // nil: there is no store
	Find    Finder    // likewise
	// WorkDir makes an empty directory that the agent's next start removes.
	WorkDir func() (string, error)
	// Journal returns once the order is stored.
	Journal func(context.Context, control.Order) error
}

// PrefixRewinder serves `quorate undelete`, and `quorate rewind` of a prefix or of objects, through this node's etcd,
// whichever member leads. Safe for concurrent use.
type PrefixRewinder struct {
	*node.Node
	PrefixParts
	busy    sync.Mutex // held for a whole preview or rewind; guards pending
	pending io.Closer  // a *prefixPlan or an *undeletePlan
}

// prefixPlan is a preview that waits for its confirmation.
type prefixPlan struct {
	*putback.Plan
	id      string
	request putback.Request
	target  Extracted
	etcd    cluster.ClusterID // each epoch has its own
}

var (
	errBusy    = errors.New("this agent is busy with another rewind or undelete; try again when that has ended")
	errNoStore = errors.New("the cluster has no store: set --store")
	errExpired = errors.New("the preview has expired, or a newer one has replaced it; nothing was written, so run the command again")
)

// PreviewPrefix implements control.Agent.
func (pr *PrefixRewinder) PreviewPrefix(ctx context.Context, q control.PrefixQuery) (none control.PrefixPreview, err error) {
	cut, err := replay.ParsePast(q.At, time.Now())
	switch {
	case err != nil:
		return none, node.Refused(err)
	case len(q.Prefix) == 0:
		return none, node.Refused(errors.New("the prefix is empty"))
	case pr.Extract == nil:
		return none, node.Refused(errNoStore)
	case !pr.busy.TryLock():
		return none, node.Refused(errBusy)
	}
	defer pr.busy.Unlock()
	c := pr.Dial(pr.ClientURL())
	defer c.Close()
	p, err := pr.prepare(ctx, c, q, cut)
	if err != nil {
		return none, node.Refused(err)
	}
	now, err := pr.state(ctx, c)
	if err != nil {
		return none, node.Refused(errors.Join(err, p.Close()))
	}
	preview := control.PrefixPreview{Target: p.target.Point, Warnings: p.target.Warnings, Preview: p.Preview, OnlyMissing: q.OnlyMissing, NoSpace: pr.noSpace(now, p.Preview)}
	if q.DryRun || preview.NoSpace != "" || p.Total() == 0 {
		return preview, p.Close()
	}
	pr.keep(p)
	preview.ID = p.id
	return preview, nil
}

// keep replaces the pending plan.
func (pr *PrefixRewinder) keep(p io.Closer) {
	if pr.pending != nil {
		_ = pr.pending.Close()
	}
	pr.pending = p
	time.AfterFunc(previewLasts, func() {
		pr.busy.Lock()
		defer pr.busy.Unlock()
		if pr.pending == p {
			_, pr.pending = p.Close(), nil
		}
	})
}

// state returns what this node's etcd says after a linearizable read.
func (pr *PrefixRewinder) state(ctx context.Context, c *etcd.Client) (cluster.EtcdState, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if err := c.Healthy(ctx); err != nil {
		return cluster.EtcdState{}, fmt.Errorf("the etcd of %s does not serve; check `quorate status`, or use another --agent: %w", pr.Name, err)
	}
	return c.Status(ctx)
}

func (pr *PrefixRewinder) prepare(ctx context.Context, c *etcd.Client, q control.PrefixQuery, cut replay.Cut) (*prefixPlan, error) {
	now, err := pr.state(ctx, c)
	if err != nil {
		return nil, err
	}
	pr.awaitShipping(ctx)
	dir, err := pr.WorkDir()
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	p := &prefixPlan{id: node.Nonce(), etcd: now.ClusterID, request: putback.Request{Prefix: string(q.Prefix), Into: string(q.Into), KeepNew: q.KeepNew, OnlyMissing: q.OnlyMissing, Names: q.Names}}
	job := Extraction{At: q.At, Prefix: q.Prefix, File: filepath.Join(dir, "keys")}
	if p.target, err = pr.Extract(ctx, job); err != nil {
		return nil, err
	}
	if err := storeIsBehind(cut, p.target.Point, pr.Latest().Observation.Disk, now.Revision); p.target.AfterEnd && err != nil {
		return nil, err
	}
	wanted, err := os.Open(job.File)
	if err != nil {
		return nil, err
	}
	defer wanted.Close()
	live := pr.keysOf(p.etcd)
	defer live.Close()
	objects := kubedata.NewPrefixValues(live, p.request, q.AllowOldKey)
	p.request.NeedsOwnRevision, p.request.Adapt = kubedata.IsObject, objects.Adapt
	err = backup.Sparing(ctx, dir, func(ctx context.Context) (err error) {
		p.Plan, err = putback.Prepare(ctx, live, p.request, keyfile.Read(wanted), dir)
		return err
	})
	if err != nil && p.Plan != nil {
		_ = p.Close()
	}
	p.target.Warnings = append(p.target.Warnings, objects.Warnings()...)
	return p, err
}

// keysOf reaches the epoch that the plan is for, and no later one.
func (pr *PrefixRewinder) keysOf(id cluster.ClusterID) *etcd.Keys {
	return etcd.KeysOf(id, func() *etcd.Client { return pr.Dial(pr.ClientURL()) })
}

// awaitShipping gives the writes so far a few seconds to reach the store.
func (pr *PrefixRewinder) awaitShipping(ctx context.Context) {
	limit := shipLimit + pr.Latest().Observation.Settings.ShipDelay()
	for began := time.Now(); time.Since(began) < limit && ctx.Err() == nil; {
		clock.Sleep(ctx, shipperPoll)
		if unshipped, _ := pr.Backups.Unshipped(); unshipped <= time.Since(began) {
			return
		}
	}
}

// noSpace says why the plan's writes do not fit on some member, or returns "".
func (pr *PrefixRewinder) noSpace(own cluster.EtcdState, p putback.Preview) string {
	s := pr.Latest()
	own.Quota = cmp.Or(own.Quota, s.Report.Etcd.Quota)
	return p.NoSpace(append([]cluster.Report{{Name: pr.Name, Etcd: own}}, s.Observation.Reports...))
}

// RewindPrefix implements control.Agent.
func (pr *PrefixRewinder) RewindPrefix(ctx context.Context, q control.PrefixRequest) (answer control.PrefixAnswer, err error) {
	if !pr.busy.TryLock() {
		return answer, node.Refused(errBusy)
	}
	defer pr.busy.Unlock()
	p, _ := pr.pending.(*prefixPlan)
	if p == nil || p.id != q.ID {
		return answer, node.Refused(errExpired)
	}
	pr.pending = nil
	defer p.Close()
	c := pr.Dial(pr.ClientURL())
	defer c.Close()
	if answer.Undo, err = pr.begin(ctx, c, p, q.By); err != nil {
		return answer, node.Refused(fmt.Errorf("nothing was written: %w", err))
	}
	live := pr.keysOf(p.etcd)
	defer live.Close()
	if answer.Result, err = p.Apply(ctx, live); err != nil {
		answer.Failed = err.Error()
	}
	pr.Log.Info("put a prefix back", "prefix", human.Escaped(p.request.Written()), "at", p.target.Point.At(), "written", answer.Total(), "planned", p.Total(),
		"conflicts", answer.Conflicts.Count, "error", answer.Failed)
	return answer, nil
}

// begin checks that the plan still holds, and journals it with its undo before the first write.
func (pr *PrefixRewinder) begin(ctx context.Context, c *etcd.Client, p *prefixPlan, by string) (undo string, err error) {
	now, err := pr.recheck(ctx, c, p.etcd, p.Preview)
	if err != nil {
		return "", err
	}
	at, err := pr.present(ctx, now)
	if err != nil {
		return "", err
	}
	order := control.Order{By: by, Command: fmt.Sprintf("rewind %s --at %s", human.KeyFlag("--prefix", p.request.Prefix), p.target.Point.At()),
		Undo: fmt.Sprintf("quorate rewind %s --at %s", human.KeyFlag("--prefix", p.request.Written()), at)}
	if p.request.Into != "" {
		order.Command += " " + human.KeyFlag("--into", p.request.Into)
	}
	if p.request.KeepNew {
		order.Command += " --keep-new"
	}
	if p.request.OnlyMissing {
		order.Command += " --only-missing"
	}
	return order.Undo, pr.journal(ctx, order)
}

// recheck fails unless the previewed cluster still serves, and has space for the writes.
func (pr *PrefixRewinder) recheck(ctx context.Context, c *etcd.Client, id cluster.ClusterID, p putback.Preview) (cluster.EtcdState, error) {
	now, err := pr.state(ctx, c)
	switch {
	case err != nil:
		return now, err
	case now.ClusterID != id:
		return now, errors.New("a new epoch has begun since the preview; run the command again")
	}
	if why := pr.noSpace(now, p); why != "" {
		return now, errors.New(why)
	}
	return now, nil
}

func (pr *PrefixRewinder) journal(ctx context.Context, order control.Order) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if err := pr.Journal(ctx, control.SentBy(ctx, order)); err != nil {
		return fmt.Errorf("writing to the journal: %w", err)
	}
	return nil
}

// present returns an --at for the cluster's present state. Without log shipping, that takes a snapshot.
func (pr *PrefixRewinder) present(ctx context.Context, now cluster.EtcdState) (string, error) {
	if _, ships := pr.Backups.Unshipped(); ships {
		disk := pr.Latest().Observation.Disk
		return cluster.Point{Epoch: disk.Epoch(), History: disk.History, Revision: now.Revision}.At(), nil
	}
	b, err := pr.Backups.Backup(ctx, control.BackupRequest{})
	if err != nil {
		return "", fmt.Errorf("backing up the present state: %w", err)
	}
	return fmt.Sprintf("%s@%s", replay.LineOf(b), b.At.UTC().Format(time.RFC3339Nano)), nil
}
