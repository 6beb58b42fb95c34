package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// backlogRows have one letter a second: . idle, w a write waits in the log, c one commits and the
// next waits, u etcd is unhealthy, p a proposal is pending, x the link to the leader fails, X both.
func backlogRows() map[string]rowOf[string] {
	return map[string]rowOf[string]{
		"idle":                      {".......", "......."},
		"nothing commits":           {"wwwwwww.", ".....SS."},
		"busy":                      {"wwwwcwwwwc", ".........."},
		"a commit ends it":          {"wwwwwwc", ".....S."},
		"an election":               {"wwwuwww", "......."},
		"proposals on a good link":  {"ppppppp", "......."},
		"idle on a bad link":        {"xxxxxxx", "......."},
		"the client has given up":   {"XXxxxxx.", ".....SS."},
		"the link returns for once": {"XXx.xxxx", "........"},
	}
}

func askBacklog(seconds string) (stuck string) {
	var b Backlog
	o, commit := ring("b"), uint64(100)
	for _, s := range seconds {
		o.Now, o.Disk.Index, o.Care.Own.Links = o.Now.Add(time.Second), commit, nil
		switch s {
		case 'c':
			commit++
			fallthrough
		case 'w', 'u':
			o.Disk.Index = commit + 1
		case 'x', 'X':
			o.Care.Own.Links = []cluster.Link{{Member: id("b"), Failed: 1}}
		}
		o.Etcd = cluster.Known(cluster.EtcdState{Healthy: s != 'u', Leader: id("b"), Index: commit})
		b = b.After(o, s == 'p' || s == 'X')
		stuck += map[bool]string{true: "S", false: "."}[b.Stuck(o.Now)]
	}
	return stuck
}

func TestBacklog(t *testing.T) {
	for name, r := range backlogRows() {
		if got := askBacklog(r.see); got != r.want {
			t.Errorf("%s: got %s, want %s", name, got, r.want)
		}
	}
}

func stuckRows() map[string]row {
	const why = "etcd serves reads, but its writes do not commit"
	stuck := func(c *cluster.Care) { c.Stuck = true }
	return map[string]row{
		"nobody":           {ring("b"), ""},
		"this node":        {ring("b", cares("a", stuck)), why},
		"the leader":       {ring("b", cares("b", stuck)), why},
		"another follower": {ring("b", cares("c", stuck)), ""},
	}
}

func askUnready(o Observation) string {
	_, why := Readiness(o)
	return why
}

func TestStuck(t *testing.T) { checkAs(t, stuckRows(), askUnready) }
