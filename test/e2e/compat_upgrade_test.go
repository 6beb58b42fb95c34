//go:build integration

package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/quoratebin"
	"github.com/quorate/quorate/internal/testutil/tier"
	"github.com/quorate/quorate/internal/top"
)

func releasedProgram(t testing.TB, release string) string {
	t.Helper()
	path, err := quoratebin.Released(release)
	must(t, err)
	return path
}

// laterRoutes are the released routes that a release does not have yet.
var laterRoutes = map[string][]string{
	"628f637": slices.Concat([]string{"GET /", "POST /v1/rewind", "POST /v1/rewind/prepare", "POST /v1/rewind/preview"}, routesOfE291b4b, routesOfBeaeed2, routesOf030, routesOf040),
	"2dc5007": slices.Concat(routesOfE291b4b, routesOfBeaeed2, routesOf030, routesOf040),
	"e291b4b": slices.Concat(routesOfBeaeed2, routesOf030, routesOf040),
	"beaeed2": slices.Concat(routesOf030, routesOf040),
	"3756414": routesOf040,
	"94e4d89": nil,
	"5d07c52": nil,
}

var routesOf040 = []string{"POST /v1/backup/release", "POST /v1/undelete", "POST /v1/undelete/preview"}

var routesOf030 = []string{"POST /v1/doctor"}

var routesOfBeaeed2 = []string{"GET /livez", "GET /v1/diagnostics", "GET /v1/top", "GET /v1/top/local"}

var routesOfE291b4b = []string{"POST /v1/acknowledge", "POST /v1/recover/claim", "POST /v1/rewind/prefix", "POST /v1/rewind/prefix/preview",
	"POST /v1/stores/swap", "POST /v1/takeover", "POST /v1/takeover/preview"}

// TestUpgradeFromReleased replaces three agents of the newest release with the current binary, one at
// a time and under writes. The mixed cluster takes backups and replaces a member, once
// led by each version. No acknowledged write is lost, in the cluster or in the store.
func TestUpgradeFromReleased(t *testing.T) {
	t.Parallel()
	all := quoratebin.Releases()
	upgradeFrom(t, all[len(all)-1])
}

// TestUpgradeFromOlderReleases does the same from the oldest release, and in `make long` from
// every release but the newest.
func TestUpgradeFromOlderReleases(t *testing.T) {
	t.Parallel()
	all := quoratebin.Releases()
	for _, release := range tier.Pick(all[:1], all[:len(all)-1]) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			upgradeFrom(t, release)
		})
	}
}

func upgradeFrom(t *testing.T, release string) {
	old, keys := releasedProgram(t, release), keyFlags(t)
	r := newRig(t, keys...)
	r.program = old // the operator's commands, too
	a, b, c := r.trio()
	r.forms()
	a.wantReleasedRoutes(laterRoutes[release]...)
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
	unmetered := "" // why top cannot count the requests of a released member
	if slices.Contains(laterRoutes[release], "GET /v1/top") {
		unmetered = "earlier-release"
	}
	a.topShows("the released members", func(v top.View) bool { return causes(v) == "a= b="+unmetered+" c="+unmetered })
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
	a.topShows("the released etcd", func(v top.View) bool { return causes(v) == "a= b= c="+unmetered })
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

// TestRewindBesideReleased rewinds a --tls-dir cluster of a released and a current agent,
// once led by each. The leader's agent needs the other to prepare and to follow the new epoch.
func TestRewindBesideReleased(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "2")
	a, b, ca := r.machine("a", 11), r.machine("b", 12), filepath.Join(r.dir, "ca")
	a.program = releasedProgram(t, "2dc5007")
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
