package agents

import (
	"testing"
	"time"
)

// TestSlowModel checks the rig, with the agents gone: etcd is slow, and otherwise well.
func TestSlowModel(t *testing.T) {
	const fsync, load = 900 * time.Millisecond, 20 * time.Second
	runScenes(t, []scene{
		{name: "slow disks", epochs: 1, play: func(w *world, ms []*machine) {
			term := func() uint64 { return locked(w, func() uint64 { return ms[0].etcd.raft.BasicStatus().GetTerm() }) }
			before := term()
			w.killAgent(ms...)
			w.slowDisks(fsync, ms...)
			for i := range 9 {
				x := w.write(ms[i%3])
				w.expect(x != nil && x.acked.Sub(x.sent) >= fsync, "a write that waits for an fsync: %v", x)
				w.note(nil, "the write took %s", x.acked.Sub(x.sent))
			}
			w.expect(term() == before, "no election")
		}},
		{name: "slow load", setup: setup{size: 1}, epochs: 1, play: func(w *world, ms []*machine) {
			w.slowLoads(load, ms...)
			w.killEtcd(ms...)
			w.await(10*time.Second, "etcd loads", func() bool { return locked(w, func() bool { return ms[0].etcd.isLoading() }) })
			w.killAgent(ms...)
			w.expect(!w.until(load-time.Second, func() bool { return w.write(ms[0]) != nil }), "no write meanwhile")
			w.writeThrough(ms[0])
		}},
	})
}
