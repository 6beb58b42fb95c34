package kubedata

import (
	"context"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/internal/etcd/keytable"
)

// Kubernetes deletes a namespace's Pods first, and refuses their replacements. The controllers of
// these kinds then wait for Pods that they believe they have created. They forget those after
// five minutes, and start new ones at the workload's next write. A StatefulSet's controller just backs off.
var awaitsItsPods = []string{"replicasets", "controllers", "daemonsets", "jobs"}

// findIdleWorkloads finds the workloads that a namespace's deletion has left without any Pod.
func (p *Plan) findIdleWorkloads(ctx context.Context) {
	hadPods := map[*candidate]bool{}
	for _, c := range p.candidates {
		if ns := p.byName[Name{namespaces, "", c.Namespace}]; ns == nil || !ns.UnderWay {
			continue
		}
		for _, owner := range p.owners(c) {
			hadPods[owner] = hadPods[owner] || c.Path == "pods"
		}
	}
	busy := map[string]map[types.UID]bool{} // by namespace
	for _, c := range p.where(func(c *candidate) bool { return hadPods[c] && c.Action == Exists && c.isSame() }) {
		if !slices.Contains(awaitsItsPods, c.Path) && c.Path != statefulSets {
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
		case wantsPods(c.Path, now):
			c.Action = Wake
		}
	}
}

// afterWake judges a workload that is still idle after a write. If it was created again, its
// controller has had a fresh start.
func (c *candidate) afterWake(written Action) outcome {
	if written == Wake && slices.Contains(awaitsItsPods, c.Path) {
		return outcome{Action: Exists, Missing: true, Note: "it has no Pods, and its controller may start none for five minutes; wait that long, and run the command again"}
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
