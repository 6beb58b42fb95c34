package page

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// busy has members that serve 10, 20 and 30 requests a second, in 6, 3 and 2 ms.
func busy() Facts {
	f := healthy()
	f.Status.Nodes[0].Role = "leader"
	for i := range f.Reports {
		r, rate := &f.Reports[i], float64(10*(i+1))
		r.Usage = &cluster.Usage{Keys: 1500, Rate: &rate, Latency: 6 * time.Millisecond / time.Duration(i+1), WALFsync: time.Duration(i+1) * time.Millisecond}
		r.Etcd.Running, r.Etcd.MemberID, r.Etcd.DBSize, r.Etcd.DBInUse = true, cluster.MemberID(i+1), 1<<30, 1<<29
		r.Etcd.ClusterID, r.Etcd.Applied, r.Etcd.Revision, r.Etcd.Term = 0xc1d, 9, 4711, 2
	}
	return f
}

func TestPoints(t *testing.T) {
	const size = `"size":1073741824,"in_use":536870912`
	for name, c := range map[string]struct {
		change func(*Facts)
		want   string
	}{
		"all members":              {func(*Facts) {}, `"rate":60,"latency":3000000,"fsync":3000000,` + size},
		"one is gone":              {func(f *Facts) { f.Reports = f.Reports[:2] }, `"rate":30,"latency":4000000,"fsync":2000000,` + size},
		"one serves without agent": {func(f *Facts) { f.Reports, f.Status.Nodes[2].Vouched = f.Reports[:2], true }, `"fsync":2000000,` + size},
		"one is of 0.1.0":          {func(f *Facts) { f.Reports[2].Usage = nil }, `"fsync":2000000,` + size},
		"one is an external etcd":  {func(f *Facts) { f.Reports[2].Usage.Latency = 0 }, `"rate":60,"fsync":3000000,` + size},
		"the agent is stuck":       {func(f *Facts) { f.Age = time.Minute }, ""},
	} {
		f := busy()
		c.change(&f)
		raw, err := json.Marshal(pointOf(f))
		must(t, err)
		if _, got, _ := strings.Cut(strings.TrimSuffix(string(raw), "}"), ","); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// TestHistoryIsKeptWithoutViewers: the first viewer gets the last hour, and no more.
func TestHistoryIsKeptWithoutViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		p := New(func() Facts {
			f := busy()
			if time.Since(began)/(50*time.Minute)%2 == 1 { // the leader changes after 50, 100 and 150 minutes
				f.Status.Nodes[0].Role, f.Status.Nodes[1].Role = "voter", "leader"
			}
			return f
		}, nil)
		go p.Run(t.Context())
		time.Sleep(155 * time.Minute)
		var points []point
		must(t, json.Unmarshal(get(p, "/page/history").Body.Bytes(), &points))
		if n := len(points); n < 300 || n > 361 || time.Since(points[0].At) < 59*time.Minute {
			t.Errorf("%d points, from %s ago", n, time.Since(points[0].At))
		}
		if d := view(t, p).Details; d.LeaderChanges != 2 || d.Revision != 4711 || *d.Keys != 1500 {
			t.Errorf("%+v", d)
		}
	})
}
