package plan

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// backlogRows have one letter a second: . idle, w a write waits in the log, c one commits and the
// next waits, u etcd is unhealthy, p a proposal is pending, x the link to the leader fails, X both.
// s is w at a slow etcd, and l a commit that only its log shows. a is w at a prompt etcd that
// does not show the commit in its log.
func backlogRows() map[string]rowOf[string] {
	return map[string]rowOf[string]{
		"idle":                         {".......", "......."},
		"nothing commits":              {"wwwwwww.", ".....SS."},
		"busy":                         {"wwwwcwwwwc", ".........."},
		"a commit ends it":             {"wwwwwwc", ".....S."},
		"slow, and nothing commits":    {"sssssssssss", "..........S"},
		"slow, and the log commits":    {"sssssslssssss", "............."},
		"prompt, and the log is ahead": {"aaaaaaa", ".....SS"},
		"an election":                  {"wwwuwww", "......."},
		"proposals on a good link":     {"ppppppp", "......."},
		"idle on a bad link":           {"xxxxxxx", "......."},
		"the client has given up":      {"XXxxxxx.", ".....SS."},
		"the link returns for once":    {"XXx.xxxx", "........"},
	}
}

func askBacklog(seconds string) (stuck string) {
	var b Backlog
	o, commit := ring("b"), uint64(100)
	for _, s := range seconds {
		o.Now, o.Disk.Index, o.Care.Own.Links = o.Now.Add(time.Second), commit, nil
		switch s {
		case 'c', 'l':
			commit++
			fallthrough
		case 'w', 'u', 's':
			o.Disk.Index = commit + 1
		case 'a':
			o.Disk.Index, o.Disk.Commit = commit+1, commit+1
		case 'x', 'X':
			o.Care.Own.Links = []cluster.Link{{Member: id("b"), Failed: 1}}
		}
		e := cluster.EtcdState{Healthy: s != 'u', Leader: id("b"), Index: commit}
		if e.Slow = s == 's' || s == 'l'; e.Slow {
			e.Index, o.Disk.Commit = 100, commit
		}
		o.Etcd = cluster.Known(e)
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
	const prefers = "etcd responds slowly, and another member does not"
	slow := etcd(func(e *cluster.EtcdState) { e.Slow = true })
	c := func(change func(*cluster.Report)) opt {
		return func(o *Observation) {
			r := cluster.Report{Name: "x", Ready: true, Etcd: cluster.EtcdState{ClusterID: o.Etcd.Value().ClusterID}}
			change(&r)
			o.Reports = append(o.Reports, r)
		}
	}
	return map[string]row{
		"slow, and no other is ready":   {ring("b", slow), ""},
		"slow beside a prompt member":   {ring("b", slow, c(func(*cluster.Report) {})), prefers},
		"prompt beside a prompt member": {ring("b", c(func(*cluster.Report) {})), ""},
		"slow beside a slow member":     {ring("b", slow, c(func(r *cluster.Report) { r.Etcd.Slow = true })), ""},
		"slow beside another cluster":   {ring("b", slow, c(func(r *cluster.Report) { r.Etcd.ClusterID++ })), ""},
		"nobody":                        {ring("b"), ""},
		"this node":                     {ring("b", cares("a", stuck)), why},
		"the leader":                    {ring("b", cares("b", stuck)), why},
		"another follower":              {ring("b", cares("c", stuck)), ""},
	}
}

func askUnready(o Observation) string {
	_, why := Readiness(o)
	return why
}

func TestStuck(t *testing.T) { checkAs(t, stuckRows(), askUnready) }
