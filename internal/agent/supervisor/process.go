package supervisor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/durable"
)

const (
	foreignFile = "foreign"        // an etcd that is not ours has served here
	backoffMin  = 1 * time.Second  // after the second end in a row
	backoffMax  = 30 * time.Second // at most
	settled     = 30 * time.Second // healthy for so long: the crashes are forgotten
)

// launchState is the history of this agent's starts of etcd.
type launchState struct {
	identity  string // spent by the running process
	sawData   bool   // its WAL has been seen
	unled     bool   // it has had no quorum yet
	served    bool   // it has responded to this agent on its client port
	at        time.Time
	crashes   int // in a row
	blamed    int // those of them that the machine may be blamed for
	restarts  int
	notBefore time.Time
	exited    time.Time
	had       provisions // at that exit
	lastExit  string     // see cluster.Report
}

// watchLog keeps the log of an etcd that runs for long within its bound.
func (sv *Supervisor) watchLog(ctx context.Context) {
	for ; ctx.Err() == nil; clock.Sleep(ctx, 10*time.Second) {
		sv.LocalJobResult("trimming etcd's log file", etcd.TrimLog(sv.DataDir))
	}
}

// sayUnrecorded tells of an etcd without a pid file, mostly because our disk is full.
func (sv *Supervisor) sayUnrecorded() {
	if err := sv.proc.Unrecorded(); err != nil {
		sv.Log.Warn("could not write etcd's PID file; etcd is running, and a restarted agent will search for the process", "error", err)
	}
}

// settle forgets crashes once etcd has been well for a while.
func (l *launchState) settle(now time.Time) {
	l.unled = false
	if now.Sub(l.at) > settled {
		l.crashes, l.blamed, l.lastExit = 0, 0, ""
	}
}

// Reap notes that our etcd has ended. The first end is followed by a start at
// once, the next ones by a growing pause.
func (sv *Supervisor) Reap(ctx context.Context) {
	if sv.proc == nil {
		sv.checkBackoff(ctx)
		return
	}
	if !async.Closed(sv.proc.Done()) {
		return
	}
	if !sv.proc.Crashed() || sv.foreign { // the fence has stopped it, or the operator has stopped the adopted etcd
		sv.noteStopped()
		return
	}
	ended, had := sv.proc, sv.provisions(ctx)
	sv.launch.crashes++
	sv.noteExit(ctx, sv.proc)
	sv.proc, sv.foreign = nil, false
	if !sv.triesNews() {
		sv.launch.blamed++
	}
	sv.launch.restarts++
	sv.launch.beginBackoff(time.Now(), had)
	sv.unspend(ended)
}

func backoff(crashes int) time.Duration {
	if crashes < 2 {
		return 0
	}
	return min(backoffMin<<min(crashes-2, 10), backoffMax)
}

// unspend gives an identity back: an etcd that ended by itself before it wrote
// a WAL has voted for nobody. One that was killed may have.
func (sv *Supervisor) unspend(ended node.Process) {
	id := sv.launch.identity
	sv.launch.identity = ""
	if id == "" || sv.launch.sawData || !ended.ExitedWithStatus() || sv.disks.Read().State != cluster.DiskEmpty {
		return
	}
	if err := etcd.Unspend(sv.DataDir, id); err != nil {
		sv.Log.Warn("could not release an unused member identity", "error", err)
	}
}

// lookForForeign finds an etcd at our client address that quorate did not start. It returns the
// state of the disk: an empty one is DiskElsewhere once such an etcd has served here.
func (sv *Supervisor) lookForForeign(ctx context.Context, disk cluster.DiskState) cluster.DiskState {
	if sv.proc == nil {
		sv.foreign = sv.answersHere(ctx)
	}
	if disk != cluster.DiskEmpty {
		if !sv.ReadOnly {
			_ = os.Remove(sv.Path(foreignFile))
		}
		return disk
	}
	if sv.proc != nil {
		return disk
	}
	_, err := os.Stat(sv.Path(foreignFile))
	unmarked := errors.Is(err, os.ErrNotExist) // a mark that is unread may be there
	if unmarked && sv.foreign && !sv.ReadOnly {
		err = durable.WriteFile(sv.Path(foreignFile), []byte("an etcd that quorate did not start has served here, on data elsewhere\n"), 0o600)
		if err != nil {
			sv.Log.Warn("could not record that another etcd serves at this address with its own data directory", "error", err)
		}
		unmarked = false
	}
	if !unmarked {
		return cluster.DiskElsewhere
	}
	return disk
}

func (sv *Supervisor) answersHere(ctx context.Context) bool {
	if sv.own == nil {
		if !sv.Launcher.Listens(ctx, sv.ClientURL()) {
			return false
		}
		sv.own = sv.Dial(sv.ClientURL())
	}
	call, cancel := context.WithTimeout(ctx, node.EtcdLook)
	defer cancel()
	_, err := sv.own.Status(call)
	return sv.runs(ctx, err)
}

// runs says that an etcd has answered, be it with a refusal; else its peer port may: that
// asks for no user.
func (sv *Supervisor) runs(ctx context.Context, err error) bool {
	if err == nil || errors.Is(err, etcd.ErrDenied) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
	defer cancel()
	_, err = sv.AtPeer(ctx, sv.PeerURL())
	return err == nil
}

// isForeign says that an etcd found on our data directory was not started by quorate,
// which records its own, and tells each where to have a gate. The data says nothing: it
// is stamped when it is adopted. One that we may not ask is somebody else's.
func isForeign(p node.Process) bool {
	if p.Ours() {
		return false
	}
	environ, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", p.PID()))
	return err != nil || !bytes.Contains(append([]byte{0}, environ...), []byte("\x00"+gate.SocketVar+"="))
}
