//go:build integration

package e2e

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/quoratebin"
)

func releasedProgram(t testing.TB) string {
	t.Helper()
	path, err := quoratebin.Released()
	must(t, err)
	return path
}

// TestUpgradeFromReleased replaces three released agents with the current binary, one at
// a time and under writes. The mixed cluster takes backups and replaces a member, once
// led by each version. No acknowledged write is lost, in the cluster or in the store.
func TestUpgradeFromReleased(t *testing.T) {
	t.Parallel()
	old, keys := releasedProgram(t), keyFlags(t)
	r := newRig(t, keys...)
	r.program = old // the operator's commands, too
	a, b, c := r.trio()
	r.forms()
	a.wantReleasedRoutes("GET /", "POST /v1/rewind", "POST /v1/rewind/prepare", "POST /v1/rewind/preview")
	client := r.client(abc...)
	writes := r.load(client, "w", time.Second)
	r.backup(a)

	restart := func(h *host, as string) {
		t.Helper()
		h.program = as
		h.start()
		r.voters(time.Minute, abc...)
		r.writesContinue(client)
	}
	backUpAndReplace := func(leader, lost *host) {
		t.Helper()
		r.leads(leader)
		r.voters(time.Minute, abc...)
		r.backup(lost)
		before := r.members(client)[lost.name].ID
		lost.wipe()
		restart(lost, lost.program)
		if r.members(client)[lost.name].ID == before {
			t.Errorf("%s came back with its old member ID", lost.name)
		}
	}

	a.term()
	restart(a, program)
	backUpAndReplace(b, a)
	for _, as := range []string{old, program} { // a rollback: the release opens a new data directory
		a.term()
		restart(a, as)
	}
	b.term()
	restart(b, program)
	backUpAndReplace(a, c)
	pid := c.etcdPID()
	c.killAgent()
	restart(c, program)
	if c.etcdPID() != pid {
		t.Error("the current agent did not adopt the etcd that the released agent started")
	}
	r.rollsAll()
	r.backup(a)
	r.writesContinue(client)
	writes.end()
	r.wantAcked(client, writes, "w")
	r.onlyEpochOne()

	r.awaitShipped(client, keys...)
	for _, r.program = range []string{old, program} { // each reads what both have stored
		r.does(append([]string{"backup", "verify", "--all"}, r.storeFlags(keys)...)...)
	}
	r.journal()
	wipeAll(a, b, c)
	r.forms()
	r.inEpoch(2, abc...)
	r.wantAcked(r.client(abc...), writes, "w")
}

// writesContinue waits until a running load has added twenty revisions.
func (r *rig) writesContinue(c *clientv3.Client) {
	r.t.Helper()
	var first int64
	r.eventually(20*time.Second, "twenty more writes", func() error {
		ctx, cancel := brief()
		defer cancel()
		got, err := c.Get(ctx, "any")
		if err != nil {
			return err
		}
		if first = cmp.Or(first, got.Header.Revision); got.Header.Revision < first+20 {
			return fmt.Errorf("%d so far", got.Header.Revision-first)
		}
		return nil
	})
}
