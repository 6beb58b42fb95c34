//go:build integration

package e2e

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

var momentSeeds = flag.String("moments.seeds", "4-53", "the first and the last seed of TestMomentsSweep")

// TestMoments asks for random times after random faults. Each answer holds every write that was
// acknowledged a second before the time, and none that was sent a second after it. A command may
// refuse only a time at which no agent could read a healthy member's log, and then names the
// revisions on both sides. Odd seeds run with --backup-only, and every third seed packs the log.
func TestMoments(t *testing.T) { playMoments(t, 1, 3) }

func TestMomentsSweep(t *testing.T) {
	var first, last uint64
	_, err := fmt.Sscanf(*momentSeeds, "%d-%d", &first, &last)
	must(t, err)
	playMoments(t, first, last)
}

func playMoments(t *testing.T, first, last uint64) {
	t.Parallel()
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			r := newTimedRig(t, seed%2 == 1)
			dice := rand.New(rand.NewPCG(seed, 10))
			endLoad := r.load(seed)
			began, until := time.Now().Add(time.Second), time.Now().Add(30*time.Second)
			var lanes sync.WaitGroup
			lanes.Go(func() { r.play(storeFaults, rand.New(rand.NewPCG(seed, 11)), until) })
			defer lanes.Wait()
			r.play(hostFaults, rand.New(rand.NewPCG(seed, 12)), until)
			lanes.Wait()
			ended := time.Now()
			if seed%3 == 0 {
				r.pack()
			}
			endLoad()
			r.write(r.hosts[0])
			r.awaitShipped(r.clients[r.hosts[0]])
			r.readRevisions()

			commands := r.timedCommands()
			for i := range 24 {
				at := began.Add(time.Duration(dice.Int64N(int64(ended.Sub(began)))))
				if near := r.edges[dice.IntN(len(r.edges))].Add(time.Duration(dice.IntN(4000)-2000) * time.Millisecond); i%2 == 0 && near.After(began) && near.Before(ended) {
					at = near
				}
				r.ask(commands[i%len(commands)], at)
			}
			r.ask(commands[dice.IntN(len(commands))], time.Now()) // the cluster is idle
			r.wantSameRanges()
			r.asksAfterTheAgentsDied(commands, began)
		})
	}
}

// timedCommands are the arguments of each command that takes a time, up to that time.
func (r *timedRig) timedCommands() [][]string {
	onStore := func(args ...string) []string {
		return slices.Concat(args[:len(args)-1], r.storeFlags(nil), args[len(args)-1:])
	}
	all := [][]string{
		onStore("data", "get", "w/", "--prefix", "--at"),
		onStore("data", "log", "--to"),
		onStore("data", "diff", "--from", "2000-01-01T00:00:00Z", "--to"),
		onStore("data", "usage", "--at"),
		onStore("restore", "--to", "NEW", "--at"),
		onStore("backup", "export", "NEW", "--at"),
		{"rewind", "--prefix", "w/", "--dry-run", "--at"},
	}
	if r.owner == nil {
		all = append(all, []string{"rewind", "--dry-run", "--at"})
	}
	return all
}

// ask runs a command for a time, and checks its answer or its refusal.
func (r *timedRig) ask(command []string, at time.Time) {
	r.t.Helper()
	args := append(slices.Clone(command), at.UTC().Format(time.RFC3339Nano), "-o", "json")
	if i := slices.Index(args, "NEW"); i >= 0 {
		args[i] = filepath.Join(r.t.TempDir(), "new")
	}
	out, errOut, code := r.on(r.hosts[0], args...)
	r.judge(strings.Join(command[:2], " "), at, out, errOut, code)
}

func (r *timedRig) judge(command string, at time.Time, out, errOut string, code int) {
	r.t.Helper()
	what := command + " at " + at.UTC().Format("15:04:05.000")
	least, most := r.revisionsAt(at)
	if code != 0 {
		_, errOut, _ = strings.Cut(errOut, "quorate: ") // progress and warnings come before
		r.t.Logf("%s is refused: %s", what, strings.TrimSpace(errOut))
		if r.wasWatched(at) {
			r.t.Errorf("%s is refused, although an agent could read a healthy member's log then", what)
		}
		if !namesBothSides(errOut, least, most) {
			r.t.Errorf("the refusal of %s names no revisions on both sides of %d to %d", what, least, most)
		}
		return
	}
	type point struct{ Revision int64 }
	var answer struct {
		point
		To, At, Target point
		Preview        struct{ Target point }
	}
	must(r.t, json.Unmarshal([]byte(out), &answer))
	if got := cmp.Or(answer.Preview.Target.Revision, answer.Target.Revision, answer.To.Revision, answer.At.Revision, answer.Revision); got < least || got > most {
		r.t.Errorf("%s gives revision %d, want %d to %d: writes are missing, or too new", what, got, least, most)
	}
}

// revisionsAt returns the range of the revisions that are right for a time.
func (r *timedRig) revisionsAt(at time.Time) (least, most int64) {
	least, most = 1, 1<<62
	for _, w := range r.writes {
		if !w.acked.IsZero() && w.acked.Before(at.Add(-time.Second)) {
			if least = max(least, w.revision); w.revision == 0 {
				r.t.Fatalf("etcd has lost %s", w.key)
			}
		}
		if w.revision > 0 && w.sent.After(at.Add(time.Second)) {
			most = min(most, w.revision-1)
		}
	}
	return least, most
}

var namedRevision = regexp.MustCompile(`revision (\d+)`)

// namesBothSides also accepts one revision, if the store has nothing after it.
func namesBothSides(refusal string, least, most int64) bool {
	var before, after bool
	for _, m := range namedRevision.FindAllStringSubmatch(refusal, 2) {
		n, _ := strconv.ParseInt(m[1], 10, 64)
		after = before && n >= least
		before = before || n <= most
	}
	return before && (after || strings.Contains(refusal, "the store ends at"))
}

func (r *timedRig) wantSameRanges() {
	r.t.Helper()
	ranges := regexp.MustCompile(`(?m)^restorable: .* to .*$`)
	r.eventually(time.Minute, "status and backup list show the same ranges", func() error {
		status, _, _ := r.quorate("status", r.hosts[0].agentFlag())
		_, list, _ := r.quorate(append([]string{"backup", "list"}, r.storeFlags(nil)...)...)
		if shown, stored := ranges.FindAllString(status, -1), ranges.FindAllString(list, -1); len(stored) == 0 || !slices.Equal(shown, stored) {
			return fmt.Errorf("status shows %q, and the list %q", shown, stored)
		}
		return nil
	})
}

// asksAfterTheAgentsDied asks for a time of which the store has nothing. With --backup-only, the owner
// then restores in place to an earlier time, and etcd must serve that.
func (r *timedRig) asksAfterTheAgentsDied(commands [][]string, earlier time.Time) {
	for _, h := range r.hosts {
		h.killAgent()
	}
	died := time.Now()
	for time.Since(died) < 3*time.Second {
		r.write(r.hosts[0])
		time.Sleep(200 * time.Millisecond)
	}
	at := time.Now()
	r.wasBlind(died, r.hosts...)
	r.readRevisions()
	r.ask(commands[0], at)
	r.ask(commands[4], at)
	if r.owner == nil {
		return
	}
	r.owner.stopEtcd(r.hosts...)
	inPlace := func(h *host, at time.Time) (out, errOut string, code int) {
		return r.on(h, "restore", "--in-place", "--yes", "-o", "json", "--at", at.UTC().Format(time.RFC3339Nano))
	}
	out, errOut, code := inPlace(r.hosts[0], at)
	r.judge("restore --in-place", at, out, errOut, code)
	for at = earlier.Add(15 * time.Second); !r.wasWatched(at) && at.Before(died); {
		at = at.Add(time.Second)
	}
	for _, h := range r.hosts {
		out, errOut, code := inPlace(h, at)
		if r.judge("restore --in-place", at, out, errOut, code); code != 0 {
			return
		}
	}
	r.owner.startEtcd(r.hosts...)
	r.wantServed(at)
}

// wantServed checks the keys that etcd serves after a restore to that time.
func (r *timedRig) wantServed(at time.Time) {
	r.t.Helper()
	least, most := r.revisionsAt(at)
	before := map[string]int64{}
	for _, w := range r.writes {
		before[w.key] = w.revision
	}
	r.readRevisions()
	for _, w := range r.writes {
		if was := before[w.key]; was > 0 && (was <= least && w.revision == 0 || was > most && w.revision > 0) {
			r.t.Fatalf("after a restore to revisions %d to %d, the key of revision %d has revision %d", least, most, was, w.revision)
		}
	}
}
