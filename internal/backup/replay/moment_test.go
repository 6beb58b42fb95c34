package replay

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// watchedLog stores a random log after a snapshot at index 10, as an agent that is sometimes away would.
// It returns when each entry was committed, and the times of the confirmed polls.
func (s *sketch) watchedLog(dice *rand.Rand, withTimes bool) (committed map[uint64]time.Time, polls []time.Time) {
	s.snapshot(1, 10)
	now, index := second(10), uint64(10)
	committed = map[uint64]time.Time{index: now}
	end := cluster.LogEnd{Epoch: 1, Chain: 1, Index: index, Revision: int64(index), SHA256: strings.Repeat("0", 64)}
	seen := chain.Sightings{{Index: index, Revision: int64(index), At: now, Until: now}}
	for away, idle := 0, 0; end.Number < 20; away, idle = away-1, idle-1 {
		now = now.Add(250 * time.Millisecond)
		switch n := dice.IntN(40); {
		case n == 0:
			away = dice.IntN(30)
		case n == 1:
			idle = dice.IntN(30)
		case n < 25 && idle <= 0:
			index++
			committed[index] = now.Add(-time.Duration(1+dice.IntN(249)) * time.Millisecond)
		}
		if away > 0 {
			continue
		}
		if polls = append(polls, now); index > seen[len(seen)-1].Index {
			seen = append(seen, chain.Sighting{Index: index, Revision: int64(index), At: now})
		}
		if seen[len(seen)-1].Until = now; len(seen) == 1 || dice.IntN(8) > 0 {
			continue
		}
		one := chain.Segment{Header: chain.Header{Cluster: "c", Epoch: 1, Chain: 1, Number: end.Number + 1, Previous: end.SHA256, Etcd: s.etcd,
			FirstRevision: end.Revision, LastRevision: int64(index), From: seen[1].At, To: seen[len(seen)-1].At}}
		if withTimes {
			one.Times = seen
		}
		if one.Number == 1 {
			one.Base = "backups/x.json"
		}
		for i := end.Index + 1; i <= index; i++ {
			one.Entries = append(one.Entries, &raftpb.Entry{Term: new(uint64(1)), Index: &i, Data: []byte("x")})
		}
		object, next, err := s.src.Log.Codec.Encode(one)
		if err == nil {
			err = s.st.Create(s.t.Context(), one.Key(), object)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		end, seen = next, seen[len(seen)-1:]
	}
	return committed, polls
}

// TestAnyTime: a plan has what was committed up to a second before its time, and nothing from over a
// second after it, or it is refused. A time just after a poll is never refused, and has nothing later.
func TestAnyTime(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s, dice, withTimes := newSketch(t), rand.New(rand.NewPCG(seed, 0)), seed%4 > 0
			committed, polls := s.watchedLog(dice, withTimes)
			last := committed[uint64(9+len(committed))]
			for i := range 80 {
				at, isWatched := second(10).Add(time.Duration(dice.Int64N(int64(last.Sub(second(10))+5*time.Second)))), false
				if poll := polls[dice.IntN(len(polls))]; i%2 == 0 && withTimes && poll.Before(last) {
					at, isWatched = poll.Add(time.Duration(dice.IntN(250))*time.Millisecond), true
				}
				plans, err := Survey(t.Context(), s.src, Cut{Time: at})
				if err != nil {
					t.Fatal(err)
				}
				p := plans[0]
				if refusal := cmp.Or(p.Short(), p.Unwatched(backup.LogTail{})); refusal != nil {
					if isWatched || !strings.Contains(refusal.Error(), "revision") {
						t.Errorf("%s: %v", at, refusal)
					}
					continue
				}
				next, has := committed[p.End()+1]
				isStale := has && next.Before(at.Add(-chain.Tolerance))
				if made := committed[p.End()]; isStale || made.After(at.Add(chain.Tolerance)) || isWatched && made.After(at) {
					t.Errorf("%s: index %d, of %s; the next is of %s", at, p.End(), made, next)
				}
			}
		})
	}
}

// TestIdleTail: only a note of the same history, and of no later entry, makes a time after the log restorable.
func TestIdleTail(t *testing.T) {
	s := newSketch(t)
	s.snapshot(1, 10)
	s.chain(1, 1, 11, 2)
	plans, err := Survey(t.Context(), s.src, Cut{Time: second(100)})
	if err != nil {
		t.Fatal(err)
	}
	note := func(epoch cluster.Epoch, after, until uint64) backup.LogTail {
		return backup.LogTail{LogEnd: cluster.LogEnd{Epoch: epoch, Chain: 1}, QuietAfter: after, QuietUntil: second(until)}
	}
	for tail, isKnown := range map[backup.LogTail]bool{{}: false, note(1, 30, 99): true, note(1, 30, 98): false, note(1, 31, 200): false, note(2, 30, 200): false} {
		if err := plans[0].Unwatched(tail); (err == nil) != isKnown {
			t.Errorf("%+v: %v", tail, err)
		}
	}
}
