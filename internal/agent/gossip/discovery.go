package gossip

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// Source tells who should be in the cluster. An error means unknown, never
// "nobody". Safe for concurrent use.
type Source interface {
	View(context.Context) (cluster.View, error)
}

// tracer is a Source that finds out what has become of single machines. One that
// has just been opened does not know who belonged here before.
type tracer interface {
	// Ask has every later View tell of these machines, if they still exist.
	Ask(names []string)
}

// tracing is whom the source is asked about. Guarded by Gossip.mu.
type tracing struct {
	last  []string // the last members, by name
	asked []string // of whom the view in hand tells
}

// askForMembers has the next view tell of the last members, and says of whom.
func (gs *Gossip) askForMembers() []string {
	gs.mu.Lock()
	last := gs.tracing.last
	gs.mu.Unlock()
	if s, ok := gs.Source.(tracer); ok {
		s.Ask(last)
	}
	return last
}

// viewWithLeft notes which members the discovery provider is to be asked about, and returns the
// view. A member that it lacks and that was not asked about may still exist. Called with mu held.
func (gs *Gossip) viewWithLeft(o plan.Observation) cluster.Fact[cluster.View] {
	if _, ok := gs.Source.(tracer); !ok {
		return o.View
	}
	gs.tracing.last = nil
	v := o.View.Value()
	v.Left = slices.Clone(v.Left)
	for _, m := range plan.LastMembers(o) {
		if m.Name == "" {
			continue
		}
		gs.tracing.last = append(gs.tracing.last, m.Name)
		if _, in := v.Peer(m.Name); !in && !slices.Contains(gs.tracing.asked, m.Name) {
			v.Left = append(v.Left, cluster.Peer{ID: m.Name, Name: m.Name, State: cluster.Running})
		}
	}
	if o.View.Known() {
		return cluster.Known(v)
	}
	return o.View
}

// Run asks the peers source, again and again. A slow answer is late
// for itself alone: the view becomes unknown until it comes.
func (gs *Gossip) Run(ctx context.Context) {
	patience := 5 * time.Second
	if s, ok := gs.Source.(interface{ Patience() time.Duration }); ok {
		patience = max(patience, s.Patience())
	}
	ca := tlsfiles.CAIdentity(gs.Etcd.Peer.CA)
	for ctx.Err() == nil {
		call, cancel := context.WithTimeout(ctx, 2*patience)
		late := time.AfterFunc(patience, func() { gs.setView(cluster.View{}, context.DeadlineExceeded) })
		asked := gs.askForMembers()
		v, err := gs.Source.View(call)
		late.Stop()
		cancel()
		if v.Site == "" && ca() != "" {
			v.Site = cluster.SiteOf("ca", ca())
		}
		gs.setView(v, err, asked...)
		clock.Pause(ctx, time.Second)
	}
}

// setView takes the source's answer, which tells of the machines asked about too.
func (gs *Gossip) setView(v cluster.View, err error, asked ...string) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.tracing.asked = asked
	changed := gs.viewErr == nil && err != nil || err == nil && (!gs.view.Known() || plan.ViewHash(gs.view.Value()) != plan.ViewHash(v))
	gs.WarnOnce("peer discovery failed; retrying", err)
	if gs.viewErr == nil {
		gs.viewErrSince = time.Now()
	}
	gs.viewErr = err
	gs.view = cluster.Unknown[cluster.View]()
	if err == nil {
		gs.view, gs.lastView = cluster.Known(v), v
	}
	if changed {
		gs.Wake()
	}
}

// Refresh has a source that remembers its answers ask again.
func (gs *Gossip) Refresh() {
	if s, ok := gs.Source.(interface{ Refresh() }); ok {
		s.Refresh()
	}
}

// LastView returns the provider's last answer without an error, however old.
func (gs *Gossip) LastView() cluster.View {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	return gs.lastView
}

// View returns the discovered peers. It is empty while they are unknown.
func (gs *Gossip) View() cluster.View {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	return gs.view.Value()
}

// failingAfter is how long discovery must fail without a break before the status shows it.
const failingAfter = 10 * time.Second

// DiscoveryError returns the provider's last error if it has kept failing, else "".
func (gs *Gossip) DiscoveryError() string {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if gs.viewErr == nil || time.Since(gs.viewErrSince) < failingAfter {
		return ""
	}
	return gs.viewErr.Error()
}
