//go:build integration

package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/quoratebin"
	"github.com/quorate/quorate/internal/top"
)

func releasedProgram(t testing.TB, release string) string {
	t.Helper()
	path, err := quoratebin.Released(release)
	must(t, err)
	return path
}

// routesAfter has the listed routes that a release does not serve yet.
var routesAfter = map[string][]string{"5d07c52": {"GET /v1/restorable", "POST /v1/rewind/objects/preview"}}

// TestUpgradeFromReleased replaces three agents of the last release with the current binary, one at
// a time, and goes back on one of them. No put, read or watch fails meanwhile. The mixed cluster then
// replaces a member, once led by each version. Throughout, the commands of both versions work, and
// no acknowledged write is lost, in the cluster or in the store.
func TestUpgradeFromReleased(t *testing.T) {
	t.Parallel()
	old, keys := releasedProgram(t, lastRelease), keyFlags(t)
	r := newRig(t, keys...)
	r.program = old // the operator's commands, too
	a, b, c := r.trio()
	r.forms()
	a.wantReleasedRoutes(routesAfter[lastRelease]...)
	r.leads(b) // so that a follower and a leader of the release stop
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
	change := func(h *host, to string) {
		t.Helper()
		h.term()
		restart(h, to)
	}

	const rate = 100
	requests := startTraffic(t, rate, rate, nil, r.clientURLs()...)
	change(a, program)
	r.obeysEither(old, a, c)
	change(b, program)
	change(c, program)
	r.obeysEither(old, c)
	change(c, old) // the release opens a data directory that the current binary has used
	requests.readAll()
	requests.mustHaveServed(rate)

	// A machine that crashes may fail the requests that it has.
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
	backUpAndReplace(c, a)
	backUpAndReplace(a, c)
	pid := c.etcdPID()
	c.killAgent()
	restart(c, program)
	if c.etcdPID() != pid {
		t.Error("the current agent did not adopt the etcd that the released agent started")
	}
	a.topShows("the released etcd", func(v top.View) bool { return causes(v) == "a= b= c=" })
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

// obeysEither runs an operator's commands on each host's agent, with the released and the current binary.
func (r *rig) obeysEither(released string, hosts ...*host) {
	r.t.Helper()
	defer func(was string) { r.program = was }(r.program)
	for _, h := range hosts {
		for _, r.program = range []string{released, program} {
			if s := h.awaitHealthy(); s.Healthy != len(abc) {
				r.t.Errorf("%s shows %d healthy voters to %s", h.name, s.Healthy, r.program)
			}
			// For a moment after a restart, the leader may still judge the member by its time of absence.
			r.eventually(20*time.Second, "a healthy status", func() error { return r.succeeds("status", h.agentFlag()) })
			r.does("explain", h.agentFlag())
			taken := r.backup(h)
			must(r.t, containsAll(r.does("backup", "list", h.agentFlag()), []string{taken.Key}))
		}
		h.topShows("every member", func(v top.View) bool { return causes(v) == "a= b= c=" })
	}
}

// TestRewindBesideReleased rewinds a --tls-dir cluster of a released and a current agent,
// once led by each. The leader's agent needs the other to prepare and to follow the new epoch.
func TestRewindBesideReleased(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "2")
	a, b, ca := r.machine("a", 11), r.machine("b", 12), filepath.Join(r.dir, "ca")
	a.program = releasedProgram(t, lastRelease)
	r.does("tls", "init", ca)
	ann := r.issued(ca, "operator", "ann")
	r.useTLS(ca, ann)
	r.list("a", "b")
	startAll(a, b)
	r.secureVoters(ann, a, b)
	r.put(r.client("a", "b"), "kept", "by every rewind")
	for _, pair := range [][2]*host{{a, b}, {b, a}} {
		leader, follower := pair[0], pair[1]
		own, other := r.client(leader.name), r.client(follower.name)
		r.eventually(40*time.Second, leader.name+" leads", func() error {
			ctx, cancel := brief()
			defer cancel()
			s, err := own.Status(ctx, own.Endpoints()[0])
			if err != nil || s.Leader == s.Header.MemberId {
				return err
			}
			_, err = other.MoveLeader(ctx, s.Header.MemberId)
			return errors.Join(err, errors.New("not yet"))
		})
		r.secureVoters(ann, a, b)
		r.eventually(20*time.Second, "a backup", func() error { return r.succeeds("backup", "create", leader.agentFlag()) })
		r.put(own, "before", leader.name)
		want := r.keyState(own)
		r.put(own, "mistake", leader.name)
		r.awaitShipped(own)
		r.does("rewind", "--at", fmt.Sprint(want.Revision), "--yes", follower.agentFlag())
		r.secureVoters(ann, a, b)
		a.wantState(want)
		b.wantState(want)
	}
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
