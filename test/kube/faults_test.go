//go:build integration && long

package kube

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// losesSome loses one claim, then two, and wants every write back.
func (r *release) losesSome() *load {
	writes := r.write(r.client("", ""))
	r.step("forced deletion", func() { r.deletePods([]string{"q-0"}, "--force", "--grace-period=0") })
	r.step("one claim is lost", func() { r.lose("q-2") })
	r.wantEpoch(1)
	writes.awaitWrites()
	writes.stop() // a write that only the two lost disks hold would be lost
	r.step("two claims are lost", func() { r.lose("q-1", "q-2") })
	r.wantEpoch(2)
	writes.wantNoLoss()
	return writes
}

func TestLostClaims(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	r.install(storeless)
	r.kubectl("delete", "configmap", "-l", "quorate-ledger=q")
	r.eventually("the ledger is written again", func() error { _, err := r.try("get", "configmap", "q-ledger-members"); return err })
	writes := r.losesSome()
	r.lose("q-0", "q-1", "q-2")
	r.says("quorate recover --empty", "status")
	if _, ready, err := r.pods(); ready > 0 || err != nil {
		t.Fatalf("%d pods are ready without data: %v", ready, err)
	}

	// An empty bucket must not pass for a new cluster's.
	must(t, r.helm(r.bucket()...))
	r.deletePods(nil, "--all")
	r.eventually("an agent refuses the empty store", func() error {
		if out, err := r.try("logs", "-l", "app.kubernetes.io/instance=q", "--tail=100"); !strings.Contains(out, "the store is empty, but") {
			return fmt.Errorf("%s %v", out, err)
		}
		return nil
	})
	must(t, r.helm(storeless))
	r.deletePods(nil, "--all")

	r.step("recover --empty", func() { r.says("recorded for epoch 2", "recover", "--empty", "--yes") })
	r.wantEpoch(3)
	if n := writes.missing(); n != len(writes.acked) {
		t.Errorf("the empty cluster holds %d keys", len(writes.acked)-n)
	}
}

func TestLostClaimsWithBucket(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	r.install(r.bucket()...)
	writes := r.losesSome()
	r.says("backups/", "backup", "create")
	r.step("all claims are lost", func() { r.lose("q-0", "q-1", "q-2") })
	r.wantEpoch(3)
	writes.wantNoLoss()
}

// TestBucketAddedLater: the ledger moves to the bucket, from which the cluster rewinds and recovers.
func TestBucketAddedLater(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	r.install(storeless)
	r.step("two claims are lost", func() { r.lose("q-1", "q-2") })
	c := r.client("", "")
	writes := r.write(c)
	r.install(r.bucket()...)
	writes.wantNoFailure()
	writes.stop()
	r.says("backups/0000000002", "backup", "list")
	put, err := c.Put(t.Context(), "key", "good")
	must(t, err)
	_, err = c.Delete(t.Context(), writes.acked[0])
	must(t, err)
	r.step("rewind", func() { r.says("epoch 3", "rewind", "--at", strconv.FormatInt(put.Header.Revision, 10), "--yes") })
	r.says("backups/0000000003", "backup", "list")
	r.step("all claims are lost", func() { r.lose("q-0", "q-1", "q-2") })
	r.wantEpoch(4)
	writes.wantNoLoss()
}

// TestAPIServerOutage runs alone. etcd serves throughout, and nobody is removed.
func TestAPIServerOutage(t *testing.T) {
	r := newRelease(t)
	r.install(storeless)
	writes := r.write(r.client("", ""))
	must(t, apiServer.Process.Kill())
	_ = apiServer.Wait()
	for range 40 { // 100 writes take a second, so this outlasts the founding wait
		writes.awaitWrites()
	}
	r.step("the API server returns", func() { must(t, startAPIServer()) })
	writes.wantNoFailure()
	writes.wantNoLoss()
	r.wantEpoch(1)
	if restarts := r.kubectl("get", "pod", "-o", "jsonpath={..restartCount}"); restarts != "0 0 0" {
		t.Errorf("restarts: %s", restarts)
	}
}
