package rewind

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/kubedata"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Finding asks for a search of the stored log. The values go to a new file, whose directory is
// free for temporary ones.
type Finding struct {
	Search kubedata.Search
	File   string
	// Applied is the cluster's Raft index, and Wait how long the store may take to reach it.
	Applied uint64
	Wait    time.Duration
}

// Finder carries out a Finding.
type Finder func(context.Context, Finding) (kubedata.Found, error)

// undeletePlan is a preview that waits for its confirmation.
type undeletePlan struct {
	id     string
	etcd   cluster.ClusterID
	found  kubedata.Found
	values *os.File
	shown  *kubedata.Plan
}

func (p *undeletePlan) Close() error { return p.values.Close() }

// PreviewUndelete implements control.Agent.
func (pr *PrefixRewinder) PreviewUndelete(ctx context.Context, q control.UndeleteQuery) (preview control.UndeletePreview, _ error) {
	switch {
	case pr.Find == nil:
		return preview, node.Refused(errNoStore)
	case !pr.busy.TryLock():
		return preview, node.Refused(errBusy)
	}
	defer pr.busy.Unlock()
	c := pr.Dial(pr.ClientURL())
	defer c.Close()
	now, err := pr.state(ctx, c)
	if err != nil {
		return preview, node.Refused(err)
	}
	p, err := pr.findDeleted(ctx, q.Query, now)
	if err != nil {
		return preview, node.Refused(err)
	}
	if preview.Preview = p.shown.Preview; preview.Refused == "" {
		preview.Refused = pr.noSpace(now, p.shown.Space)
	}
	if q.DryRun || preview.Refused != "" || preview.Writes() == 0 {
		return preview, p.Close()
	}
	pr.keep(p)
	preview.ID = p.id
	return preview, nil
}

func (pr *PrefixRewinder) findDeleted(ctx context.Context, q kubedata.Query, now cluster.EtcdState) (*undeletePlan, error) {
	live, o := pr.keysOf(now.ClusterID), pr.Latest().Observation
	defer live.Close()
	search, err := kubedata.NewSearch(ctx, live, q, cluster.Point{Epoch: o.Disk.Epoch(), History: o.Disk.History, Revision: now.Revision, Time: time.Now()})
	if err != nil {
		return nil, err
	}
	dir, err := pr.WorkDir()
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	p := &undeletePlan{id: node.Nonce(), etcd: now.ClusterID}
	job := Finding{Search: search, File: filepath.Join(dir, "values"), Applied: now.Applied, Wait: shipLimit + o.Settings.ShipDelay()}
	if p.found, err = pr.Find(ctx, job); err != nil {
		return nil, search.Explain(err)
	}
	if p.values, err = os.Open(job.File); err != nil {
		return nil, err
	}
	if p.shown, err = kubedata.Prepare(ctx, live, p.found, p.values); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// Undelete implements control.Agent.
func (pr *PrefixRewinder) Undelete(ctx context.Context, q control.PrefixRequest) (answer control.UndeleteAnswer, _ error) {
	if !pr.busy.TryLock() {
		return answer, node.Refused(errBusy)
	}
	defer pr.busy.Unlock()
	p, _ := pr.pending.(*undeletePlan)
	if p == nil || p.id != q.ID {
		return answer, node.Refused(errExpired)
	}
	pr.pending = nil
	defer p.Close()
	live := pr.keysOf(p.etcd)
	defer live.Close()
	plan, undo, err := pr.beginUndelete(ctx, live, p, q.By)
	if err != nil {
		return answer, node.Refused(fmt.Errorf("nothing was written: %w", err))
	}
	answer.Undo = undo
	if answer.Result, err = plan.Apply(ctx); err != nil {
		answer.Failed = err.Error()
	}
	pr.Log.Info("brought Kubernetes objects back", "written", answer.Created, "cancelled", answer.Cancelled, "replaced", answer.Replaced, "planned", plan.Writes(), "conflicts", len(answer.Conflicts))
	return answer, nil
}

// mostJournalled bounds the deletions that an order names.
const mostJournalled = 200

// beginUndelete checks that the preview still holds, and journals the order before the first write.
func (pr *PrefixRewinder) beginUndelete(ctx context.Context, live *etcd.Keys, p *undeletePlan, by string) (_ *kubedata.Plan, undo string, _ error) {
	c := pr.Dial(pr.ClientURL())
	defer c.Close()
	now, err := pr.recheck(ctx, c, p.etcd, p.shown.Space)
	if err != nil {
		return nil, "", err
	}
	plan, err := p.shown.Confirm(ctx, live)
	if err != nil {
		return nil, "", err
	}
	order := control.Order{By: by, Command: commandOf(p.found.Query, plan.Preview)}
	if q := p.found.Query; q.Rewind {
		at, err := pr.present(ctx, now)
		if err != nil {
			return nil, "", err
		}
		order.Undo = undoOf(q, plan.Objects, at)
	}
	return plan, order.Undo, pr.journal(ctx, order)
}

// commandOf describes an order for the journal. `quorate report` leaves out what is quoted.
func commandOf(q kubedata.Query, p kubedata.Preview) string {
	text, parts := "undelete", slice.Map(p.Deletions, func(d kubedata.Deletion) string { return fmt.Sprintf("%q as of %s", d.Ref, d.At) })
	if q.Rewind {
		text, parts = "rewind --at "+p.From.At(), slice.Map(p.Objects, func(o kubedata.Object) string { return fmt.Sprintf("%q", o.Ref) })
	}
	if q.Replace {
		text += " --replace"
	}
	if q.AllowOldKey {
		text += " --allow-old-key"
	}
	if more := len(parts) - mostJournalled; more > 0 {
		parts = append(parts[:mostJournalled], fmt.Sprintf("and %d more", more))
	}
	return text + " " + strings.Join(parts, " ")
}

// undoOf returns the command that reverses a rewind of objects.
func undoOf(q kubedata.Query, objects []kubedata.Object, at string) string {
	text := "quorate rewind"
	for _, o := range slice.Where(objects, func(o kubedata.Object) bool { return o.Action == kubedata.Replace }) {
		text += " " + human.ShellWord(o.Short()) + strings.TrimPrefix(o.String(), o.Short())
	}
	if q.Prefix != "" {
		text += " --etcd-prefix " + human.ShellWord(q.Prefix)
	}
	return text + " --at " + at
}
