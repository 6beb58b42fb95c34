//go:build integration

package robustness

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
)

// TestTamperedHistoriesFail changes a valid history in one place at a time. The validator for that
// place must reject it.
func TestTamperedHistoriesFail(t *testing.T) {
	t.Parallel()
	play(t, fault{inject: roll}, traffics["etcd"], route{tls: true}, func(h history) {
		h.mustBeValid(t)
		changed := func(undo func()) validate.RobustnessResult {
			require.NotNil(t, undo, "the history has nothing to change")
			defer undo()
			return h.validate(zap.NewNop())
		}
		for name, result := range map[string]validate.Result{
			"a stale read":                    changed(h.changeRead(false)).Linearization.Result,
			"a wrong read of an old revision": changed(h.changeRead(true)).Serializable,
			"a write that the WAL lacks":      changed(h.changeWrite()).Watch,
			"a lost event":                    changed(h.changeEvents(false)).Watch,
			"an early progress notification":  changed(h.changeEvents(true)).Watch,
		} {
			if result.Status != validate.Failure {
				t.Errorf("%s gives %q, want a failure", name, result)
			}
		}
	})
}

func set[T any](place *T, value T) (undo func()) {
	was := *place
	*place = value
	return func() { *place = was }
}

// changeRead lowers a key's revision in the earliest read that found one. To reject a later read,
// the validator would try every order of the failed writes before it.
func (h history) changeRead(ofOldRevision bool) (undo func()) {
	var revision *int64
	var at int64
	for _, r := range h.reports {
		for _, op := range r.KeyValue {
			request, reply := op.Input.(model.EtcdRequest), op.Output.(model.MaybeEtcdResponse)
			if reply.Range == nil || len(reply.Range.KVs) == 0 {
				continue
			}
			// A read that names the current revision is judged as one that names none.
			old := request.Range.Revision != 0 && request.Range.Revision < reply.Revision
			if old == ofOldRevision && (revision == nil || op.Return < at) {
				revision, at = &reply.Range.KVs[0].ModRevision, op.Return
			}
		}
	}
	if revision == nil {
		return nil
	}
	return set(revision, *revision-1)
}

// changeWrite gives the last write, which every long watch has seen, another value in the WAL.
func (h history) changeWrite() (undo func()) {
	for _, r := range slices.Backward(h.persisted) {
		if r.Txn != nil && len(r.Txn.OperationsOnSuccess) == 1 && r.Txn.OperationsOnSuccess[0].Put.Key == "last" {
			return set(&r.Txn.OperationsOnSuccess[0].Put.Value, model.ToValueOrHash("other"))
		}
	}
	return nil
}

// changeEvents drops events from the middle of a watch, or announces progress past the next ones instead.
func (h history) changeEvents(toProgress bool) (undo func()) {
	for _, r := range h.reports {
		for _, w := range r.Watch {
			for i := 2; i < len(w.Responses); i++ {
				if before, at, next := w.Responses[i-2], &w.Responses[i-1], w.Responses[i]; min(len(before.Events), len(at.Events), len(next.Events)) > 0 {
					return set(at, model.WatchResponse{IsProgressNotify: toProgress, Revision: next.Events[0].Revision, Time: at.Time})
				}
			}
		}
	}
	return nil
}
