package kubedata

import (
	"cmp"
	"context"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/etcd/putback"
)

// Kubernetes deletes a namespace's Pods first, and refuses their replacements. The controllers of
// these kinds then wait for Pods that they believe they have created. They forget those only after
// five minutes, or when the workload is deleted. A StatefulSet's controller just backs off.
var awaitsItsPods = []string{"replicasets", "controllers", "daemonsets", "jobs"}

// findIdleWorkloads finds the workloads that a namespace's deletion has left without any Pod.
func (p *Plan) findIdleWorkloads(ctx context.Context) {
	hadPods, ownsMore := map[*candidate]bool{}, map[*candidate]bool{}
	for _, c := range p.candidates {
		if ns := p.byName[Name{namespaces, "", c.Namespace}]; ns == nil || !ns.UnderWay {
			continue
		}
		for _, owner := range p.owners(c) {
			hadPods[owner] = hadPods[owner] || c.Path == "pods"
			ownsMore[owner] = ownsMore[owner] || c.Path != "pods" && !isRolloutHistory(c.Path)
		}
	}
	busy := map[string]map[types.UID]bool{} // by namespace
	for _, c := range p.where(func(c *candidate) bool { return hadPods[c] && c.Action == Exists && c.isSame() }) {
		awaits := slices.Contains(awaitsItsPods, c.Path)
		if !awaits && c.Path != statefulSets {
			continue
		}
		if busy[c.Namespace] == nil {
			busy[c.Namespace] = p.live.ownersOfPods(ctx, c.Namespace)
		}
		if busy[c.Namespace][c.UID] {
			continue
		}
		switch now := p.live.get(ctx, c.Name).GetValue(); {
		case c.Path == "jobs" && jobOf(now).hasFailed() && !jobOf(p.value(c)).hasFailed():
			c.Missing, c.Note = true, "it failed when its Pods were deleted; to run it again, delete it, and undelete it with --at "+c.State.At()
		case !wantsPods(c.Path, now):
		case !awaits, ownsMore[c]: // the garbage collector would delete its other dependents
			c.Action = Wake
		default:
			c.outcome = outcome{Action: Wake, Note: "it is deleted and at once created again, with the same UID"}
			c.recreated = true
		}
	}
}

// afterWake judges a workload that is still idle after a write. Its controller has had a fresh
// start, unless the workload could not be deleted.
func (c *candidate) afterWake(written Action) outcome {
	if written == Wake && !c.recreated && slices.Contains(awaitsItsPods, c.Path) {
		return outcome{Action: Exists, Missing: true, Note: "its controller has started no Pods; run the command again in five minutes"}
	}
	return outcome{Action: Exists}
}

// ownersOfPods returns the objects that have a Pod which is not terminating.
func (l *live) ownersOfPods(ctx context.Context, namespace string) map[types.UID]bool {
	owners := map[types.UID]bool{}
	l.each(ctx, keytable.Prefix(l.key(Name{"pods", namespace, ""})), func(_ Name, kv *mvccpb.KeyValue) {
		if !isTerminating(kv.Value) {
			for _, owner := range headerOf(kv.Value).Owners {
				owners[owner.UID] = true
			}
		}
	})
	return owners
}

func wantsPods(path string, value []byte) bool {
	var o struct {
		Spec struct {
			Replicas *int
			Suspend  bool
		}
	}
	if _, isFinished := jobOf(value).finished(); path == "jobs" && isFinished || readInto(value, &o) != nil {
		return false
	}
	return !o.Spec.Suspend && (o.Spec.Replicas == nil || *o.Spec.Replicas > 0)
}

// wake makes each idle workload's controller look at it afresh. The object stays as it is.
func (w *writer) wake(ctx context.Context, p *Plan) error {
	for _, c := range p.where(func(c *candidate) bool { return c.Action == Wake }) {
		now := p.live.get(ctx, c.Name)
		if now.GetModRevision() != c.now.Modified { // it may have Pods by now
			return cmp.Or(p.live.err, putback.ErrChanged)
		}
		var err error
		if c.recreated {
			err = putback.Recreate(ctx, p.live.etcd, now)
		} else {
			_, err = putback.Put(ctx, p.live.etcd, []*mvccpb.KeyValue{now})
		}
		if err != nil {
			return err
		}
		w.noteWrite(c)
	}
	return nil
}
