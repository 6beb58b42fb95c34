package supervisor

import (
	"context"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// Each letter is a round, and rounds are two seconds apart:
//
//	p  a prompt answer          m  an answer after 1 s       L  a late answer
//	.  no answer                c  no answer, but progress   d  a rejected login
//	s  only a status, and progress    t  the same in a later term    n  a status without a leader
//	w  only a status
//
// The results are H for healthy, S for slow, s for slow without a member list, D for denied,
// u for unhealthy and ? for unknown.
func TestQuorumJudge(t *testing.T) {
	for name, row := range map[string]struct{ rounds, want string }{
		"prompt":                        {"pmp", "HHH"},
		"no answer and no progress":     {"p..", "H??"},
		"progress without an answer":    {"pss", "HSS"},
		"a late answer":                 {"pL.", "HSS"},
		"slow until it is prompt":       {"Lppm", "SSHH"},
		"one lucky answer":              {"Lmmmpmppppp", "SSSSSSSSSHH"},
		"progress ends":                 {"L.....", "SSSS??"},
		"only the log shows progress":   {"pccccc", "HSSSS?"},
		"progress before any status":    {"cc", "??"},
		"the leader is lost":            {"Ln.", "Su?"},
		"the leader is back":            {"Lnw", "SuS"},
		"another term has its own list": {"LtL", "SsS"},
		"a rejected login":              {"d...", "DDD?"},
		"a rejected login, and slow":    {"dcccc", "DDDDD"},
	} {
		var j quorumJudge
		now, got := time.Now(), ""
		for _, letter := range row.rounds {
			now = now.Add(2 * time.Second)
			got += describe(j.judge(replyFor(letter, now), now))
		}
		if got != row.want {
			t.Errorf("%s: got %s, want %s", name, got, row.want)
		}
	}
}

func replyFor(letter rune, now time.Time) reply {
	list := []cluster.Member{{ID: 1}}
	r := reply{began: now.Add(-2 * time.Second), localMembers: list}
	led := cluster.EtcdState{MemberID: 1, Leader: 1, Term: 2}
	switch letter {
	case 'p', 'm', 'L':
		took := map[rune]time.Duration{'p': time.Millisecond, 'm': time.Second, 'L': 2 * time.Second}[letter]
		r.began = now.Add(-took)
		r.status, r.statusAt, r.listAsked, r.members, r.ended = led, r.began, r.began, list, now
	case 'c':
		r.confirmed = now
	case 's':
		r.status, r.statusAt, r.confirmed = led, now, now
	case 'w':
		r.status, r.statusAt = led, now
	case 't':
		led.Term++
		r.status, r.statusAt, r.confirmed = led, now, now
	case 'n':
		r.status, r.statusAt, r.ended, r.err = cluster.EtcdState{MemberID: 1}, now, now, context.Canceled
	case 'd':
		r.began, r.ended, r.err, r.denied = now, now, etcd.ErrDenied, true
	}
	return r
}

func describe(v verdict) string {
	switch s := v.state.Value(); {
	case !v.state.Known():
		return "?"
	case s.Denied:
		return "D"
	case !s.Healthy:
		return "u"
	case !s.Slow:
		return "H"
	case v.members == nil:
		return "s"
	}
	return "S"
}
