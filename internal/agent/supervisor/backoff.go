package supervisor

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/sys/limits"
	"github.com/quorate/quorate/internal/sys/volume"
)

const (
	// spaceStep is a quarter of a WAL file. Smaller changes of the free space count as noise.
	spaceStep = 16_000_000
	// With this much free, etcd has not exited for lack of it.
	ampleSteps, ampleInodes = 64, 16
)

// provisions are what etcd needs from its machine to start, as far as the agent can see. Each is
// a level, and higher is better.
type provisions map[string]float64

// improved names a provision that is better than before, or returns "".
func (now provisions) improved(before provisions) string {
	for name, level := range now {
		if was, known := before[name]; known && level > was {
			return name
		}
	}
	return ""
}

// provisions returns nil for a simulated etcd, which has no sockets and no limits.
func (sv *Supervisor) provisions(ctx context.Context) provisions {
	if _, is := sv.Launcher.(system); !is {
		return nil
	}
	dir := volume.Nearest(sv.Etcd.DataDir)
	p := provisions{
		"writable directory": node.OneIf(volume.Writable(dir) == nil),
		"free client port":   node.OneIf(!sv.Launcher.Listens(ctx, sv.ClientURL())),
		"free peer port":     node.OneIf(!sv.Launcher.Listens(ctx, sv.PeerURL())),
	}
	for _, u := range limits.OfFileSystem(dir) {
		switch free := u.Limit - u.Used; u.Resource {
		case limits.DiskSpace:
			p["free space"] = float64(min(free/spaceStep, ampleSteps))
		case limits.Inodes:
			p["free inodes"] = float64(min(free, ampleInodes))
		}
	}
	return p
}

// beginBackoff notes an exit, and what etcd had when it exited.
func (l *launchState) beginBackoff(now time.Time, had provisions) {
	l.exited, l.had, l.notBefore = now, had, now.Add(backoff(l.crashes))
}

// shortenBackoff ends the back-off once something that etcd lacked has returned, and names that.
// Each early start needs a new improvement and the shortest pause, so etcd cannot crash in a tight loop.
func (l *launchState) shortenBackoff(now time.Time, measure func() provisions) (returned string) {
	if !now.Before(l.notBefore) || now.Sub(l.exited) < backoffMin {
		return ""
	}
	if returned = measure().improved(l.had); returned != "" {
		l.notBefore = now
	}
	return returned
}

// checkBackoff is called in each round without an etcd.
func (sv *Supervisor) checkBackoff(ctx context.Context) {
	if what := sv.launch.shortenBackoff(time.Now(), func() provisions { return sv.provisions(ctx) }); what != "" {
		sv.Log.Info("the likely cause of etcd's exit is gone; ending the back-off", "now_has", what)
	}
}
