package supervisor

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// v2Look is what is known of the v2 store in our data. Safe for concurrent use.
type v2Look struct {
	reading sync.Mutex // held while the log is read, which may take a second
	reader  *etcd.V2Reader

	mu     sync.Mutex
	found  etcd.V2
	err    error
	looked bool
}

// look reads now.
func (l *v2Look) look() (etcd.V2, error) {
	l.reading.Lock()
	defer l.reading.Unlock()
	found, err := l.reader.Read()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.found, l.err, l.looked = found, err, true
	return found, err
}

// mayHoldV2 says that an etcd of that version may have more to tell: 3.6 takes no
// content of the v2 store, and 3.7 nothing of its form.
func mayHoldV2(runs cluster.Version) bool {
	return !runs.Zero() && runs.Less(cluster.Version{Major: 3, Minor: 7})
}

// facts are what was found last, for a report: what was not read is not known.
func (l *v2Look) facts(runs cluster.Version) (content, elder string, unread bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case !mayHoldV2(runs):
		return "", "", false
	case !l.looked:
		content, elder = cluster.UnreadPrefix+"not checked yet", cluster.UnreadPrefix+"not yet checked for entries that etcd 3.7 cannot read"
	case l.err != nil:
		content, elder = cluster.UnreadPrefix+l.err.Error(), cluster.UnreadPrefix+l.err.Error()
	default:
		content, elder = l.found.Content, l.found.Elder()
	}
	if !runs.Less(cluster.Version{Major: 3, Minor: 6}) {
		content = "" // it has started
	}
	return content, elder, !l.looked || l.err != nil
}

// watchV2 looks at our data beside the running etcd, while there can be anything;
// as the keeper's agent it writes past what etcd 3.7 would panic over.
func (sv *Supervisor) watchV2(ctx context.Context) {
	for ctx.Err() == nil {
		o := sv.Latest().Observation
		runs, _ := cluster.ParseVersion(o.Etcd.Value().Version)
		if mayHoldV2(runs) {
			if _, err := sv.v2.look(); err != nil {
				sv.Log.Debug("could not check the data for v2 content", "error", err)
			}
		}
		if plan.PassesLog(o) {
			sv.passLog(ctx)
		}
		if runs.Zero() { // until the first look, this member keeps a newer etcd from joining
			clock.Pause(ctx, v2StartPace)
			continue
		}
		clock.Pause(ctx, v2Pace)
	}
}

// v2StartPace is how often watchV2 asks whether etcd has started.
const v2StartPace = 250 * time.Millisecond

const (
	// passChunk is how many entries are written between two looks at whether more are
	// wanted: few, as a hand-over waits for them.
	passChunk  = 20
	passAtOnce = 4
	passLimit  = 3 * time.Second // for a chunk
)

// passLog writes entries that change nothing, a few at a time, while they are wanted.
func (sv *Supervisor) passLog(ctx context.Context) {
	sv.Log.Info("writing no-op entries until the Raft logs hold no entry that etcd 3.7 cannot read")
	own := sv.Dial(sv.ClientURL())
	defer own.Close()
	written := 0
	for began := time.Now(); ctx.Err() == nil && plan.PassesLog(sv.Latest().Observation); written += passChunk {
		if err := sv.passSome(ctx, own); err != nil {
			sv.Log.Warn("could not write no-op entries", "error", err)
			return
		}
		if time.Since(began) > v2Pace {
			began = time.Now()
			if _, err := sv.v2.look(); err != nil { // ours; the others look themselves
				sv.Log.Debug("could not check the data for v2 content", "error", err)
			}
		}
	}
	sv.Log.Info("finished writing no-op entries", "entries", written)
}

// passSome writes a chunk of them, and none during a hand-over: a voter without a gate
// holds its clients' requests, not ours, and would never be found quiet.
func (sv *Supervisor) passSome(ctx context.Context, own *etcd.Client) error {
	sv.Clients.Exclusive().Lock()
	defer sv.Clients.Exclusive().Unlock()
	ctx, cancel := context.WithTimeout(ctx, passLimit)
	defer cancel()
	return own.Propose(ctx, passChunk, passAtOnce)
}
