package kubedata

import (
	"context"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/internal/etcd/keytable"
)

// A controller that deletes the contents of a namespace, or an owner's dependents, finishes the
// pass that it has begun. etcd shows that pass only by its deletions.
const (
	passQuiet = 10 * time.Second
	// failingPassQuiet outlasts the API server's timeout, for which one request can hold up a pass.
	failingPassQuiet = 70 * time.Second
)

func (p *Plan) quietFor(ctx context.Context, c *candidate) time.Duration {
	switch {
	case c.Action == Cancel && c.Path == namespaces && passFails(p.live.get(ctx, c.Name).GetValue()):
		return failingPassQuiet
	case c.UnderWay && (c.returns() || c.Action == Wake), c.Action == Cancel && c.isContainer():
		return passQuiet
	case c.Action == Protect, c.queued, c.isSame() && p.isGarbage(ctx, c.Name, c.now.header, p.present): // the garbage collector has yet to take it
		return passQuiet
	case c.Action == Cancel && !c.Uninstalled, c.isStopping():
		return settle
	}
	return 0
}

// passFails reports that some requests of the namespace controller fail, perhaps after a timeout.
func passFails(value []byte) bool {
	return slices.ContainsFunc(namespaceOf(value).Status.Conditions, func(c corev1.NamespaceCondition) bool {
		isFailure := c.Type == corev1.NamespaceDeletionContentFailure || c.Type == corev1.NamespaceDeletionDiscoveryFailure
		// A pass reports this for Pods that are still stopping. Other wording only lengthens the wait.
		isOrdinary := strings.Contains(c.Message, "unexpected items still remain") && !strings.Contains(c.Message, "webhook")
		return isFailure && c.Status == corev1.ConditionTrue && !isOrdinary
	})
}

// allowForWebhooks lengthens the wait by the time for which a webhook can hold up one deletion.
func (p *Plan) allowForWebhooks(ctx context.Context) {
	if p.quiet != passQuiet {
		return
	}
	for _, path := range []string{"mutatingwebhookconfigurations", "validatingwebhookconfigurations"} {
		var longest time.Duration
		p.live.each(ctx, keytable.Prefix(p.live.key(Name{Path: path})), func(_ Name, kv *mvccpb.KeyValue) {
			longest = max(longest, deleteTimeout(kv.Value))
		})
		p.quiet += longest
	}
}

// deleteTimeout returns the longest timeout among a configuration's webhooks for deletions.
func deleteTimeout(value []byte) (longest time.Duration) {
	var configuration struct {
		Webhooks []struct {
			TimeoutSeconds int
			Rules          []struct{ Operations []string }
		}
	}
	_ = readInto(value, &configuration) // an unreadable one adds nothing
	for _, w := range configuration.Webhooks {
		for _, rule := range w.Rules {
			if slices.Contains(rule.Operations, "DELETE") || slices.Contains(rule.Operations, "*") {
				longest = max(longest, time.Duration(w.TimeoutSeconds)*time.Second)
			}
		}
	}
	return longest
}
