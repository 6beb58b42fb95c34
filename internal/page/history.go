package page

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// kept is how far the charts go back.
const kept = time.Hour

// point is the whole cluster at one moment. A value that is not known is left out, and the chart has a gap.
type point struct {
	At      time.Time     `json:"at"`
	Rate    *float64      `json:"rate,omitempty"`    // requests a second, of all members together
	Latency time.Duration `json:"latency,omitempty"` // their mean
	Fsync   time.Duration `json:"fsync,omitempty"`   // the highest of the members' mean WAL fsyncs
	Size    int64         `json:"size,omitempty"`    // of the largest database
	InUse   int64         `json:"in_use,omitempty"`  // of that one
}

// history is the last hour, as this agent saw it.
type history struct {
	points  []point // oldest first
	leader  cluster.MemberID
	changes []time.Time // of the leader
}

func (h *history) record(f Facts) {
	now := f.Status.At
	if i := slices.IndexFunc(f.Status.Nodes, func(n control.Node) bool { return n.Role == "leader" }); i >= 0 {
		id := f.Status.Nodes[i].MemberID
		if h.leader != 0 && h.leader != id {
			h.changes = append(h.changes, now)
		}
		h.leader = id
	}
	h.changes = slices.DeleteFunc(h.changes, func(at time.Time) bool { return now.Sub(at) > kept })
	if n := len(h.points); n > 0 && now.Sub(h.points[n-1].At) < cluster.UsageEvery {
		return
	}
	h.points = append(slices.DeleteFunc(h.points, func(p point) bool { return now.Sub(p.At) > kept }), pointOf(f))
}

// pointOf adds up the members. It has no rate if a member that may be serving has not told its own.
func pointOf(f Facts) point {
	p := point{At: f.Status.At}
	if f.Age > cluster.UsageEvery {
		return p
	}
	var rate, busy float64
	told, whole, timed := false, true, true
	for _, n := range f.Status.Nodes {
		r := f.reportOf(n)
		if n.MemberID == 0 || n.Stall != "" {
			r = cluster.Report{}
		}
		if r.Etcd.DBSize > p.Size {
			p.Size, p.InUse = r.Etcd.DBSize, r.Etcd.DBInUse
		}
		u := r.Usage
		if u == nil || u.Rate == nil {
			whole = whole && !n.Vouched && !r.Etcd.Running
			continue
		}
		told, timed = true, timed && (u.Latency > 0 || *u.Rate == 0)
		rate, busy, p.Fsync = rate+*u.Rate, busy+*u.Rate*float64(u.Latency), max(p.Fsync, u.WALFsync)
	}
	if told && whole {
		if p.Rate = &rate; timed && rate > 0 {
			p.Latency = time.Duration(busy / rate)
		}
	}
	return p
}

func (f Facts) reportOf(n control.Node) cluster.Report {
	r, _ := cluster.First(f.Reports, func(r cluster.Report) bool { return n.Agent != "" && r.Agent == n.Agent })
	return r
}
