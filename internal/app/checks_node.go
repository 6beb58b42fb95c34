package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// lookLimit is how long the agent's decision may wait for the store and the other agents.
const lookLimit = 2 * time.Second

// beforeStart prepares the checks outside an agent. own is the report of one that runs here.
func (w *Wiring) beforeStart(ctx context.Context, own cluster.Report) *start {
	return &start{Wiring: w, own: own, tried: new(flagsTrial),
		look: sync.OnceValues(func() (control.Explanation, error) { return agent.LookAfresh(ctx, w.Options, w.Parts, lookLimit) })}
}

// seen is zero if the look has failed, which dataUnusable reports.
func (s *start) seen() control.Explanation {
	if s.look == nil {
		return control.Explanation{}
	}
	e, _ := s.look()
	return e
}

func (s *start) filesUnusable(context.Context) error { return s.checkFiles() }

func (s *start) dataUnusable(context.Context) error {
	e, err := s.look()
	if err == nil && e.Decision.Code == "disk_unread" && !e.Observation.Process.Running {
		return inManual(e.Decision)
	}
	return err
}

func (s *start) dataElsewhere(context.Context) error {
	if !isElsewhere(s.seen().Observation) {
		return nil
	}
	return fmt.Errorf("etcd-data-dir: %s does not hold the data of the etcd at this address, so the agent cannot start that member; set --etcd-data-dir to etcd's data directory",
		s.Config.EtcdDataDir)
}

// isElsewhere also holds before an agent has recorded that state, which a look does not do.
func isElsewhere(o plan.Observation) bool {
	return o.Disk.State == cluster.DiskElsewhere || o.Disk.State == cluster.DiskEmpty && o.Process.Foreign
}

// adoptedUnreachable finds settings with which the agent cannot talk to an etcd that it will not restart.
func (s *start) adoptedUnreachable(ctx context.Context) error {
	if o := s.seen().Observation; !o.Process.Foreign || o.Etcd.Known() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	at := cluster.Peer{Host: s.Config.Host, ClientPort: s.Config.ClientPort}.ClientURL(s.Parts.Secure.Client)
	c := s.Parts.Dial(at)
	defer c.Close()
	if _, err := c.Status(ctx); err != nil && !errors.Is(err, etcd.ErrDenied) {
		return fmt.Errorf("an etcd that quorate did not start runs here, but does not answer at %s: %w; give the agent that etcd's host, ports and TLS settings", at, err)
	}
	return nil
}

// nextEtcd asks the agent's own choice.
func (s *start) nextEtcd(ctx context.Context) nextEtcd {
	if s.next != nil {
		return *s.next
	}
	s.next = new(nextEtcd)
	o := s.seen().Observation
	if o.Disk.State == cluster.DiskUnread || isElsewhere(o) || o.Disk.Damage != "" || o.Process.Foreign && o.Etcd.Value().Version == "" {
		return *s.next
	}
	var more []cluster.Version
	kept, cannotKeep := s.successor(ctx, o)
	if cannotKeep == nil && !kept.Version.Zero() {
		more = append(more, kept.Version)
	}
	v, err := agent.NextEtcd(o, s.Config.EtcdDataDir, more...)
	next, found := s.Parts.Offers.Exact(v)
	switch {
	case err != nil:
		s.next.err = cmp.Or(cannotKeep, err)
	case found:
		s.next.Candidate = next
	default:
		s.next.Candidate = kept
	}
	return *s.next
}

// successor is the etcd that an agent would have for an adopted one, which may be a copy of its binary.
// In a running agent only a finished copy counts, and that is among the available versions.
func (s *start) successor(ctx context.Context, o plan.Observation) (etcd.Candidate, error) {
	runs, err := etcd.ParseVersion(o.Etcd.Value().Version)
	if err != nil || !o.Process.Foreign || s.inAgent {
		return etcd.Candidate{}, nil
	}
	return s.Parts.Offers.Successor(ctx, s.adoptedPID(o), runs)
}

// adoptedPID is 0 if this user cannot see the process.
func (s *start) adoptedPID(o plan.Observation) int {
	pid := o.Etcd.Value().PID
	if pid == 0 {
		pid, _ = etcd.Listener(s.Options.Etcd)
	}
	return pid
}

func (s *start) noVersion(ctx context.Context) error { return s.nextEtcd(ctx).err }

// flagsTrial is the last trial of the operator's flags. A trial starts an etcd, so it is not repeated.
type flagsTrial struct {
	of  string
	err error
}

func (s *start) flagsFail(ctx context.Context) error {
	if len(s.Kept) > 0 {
		return errors.New(strings.Join(s.Kept, "; "))
	}
	next, o := s.nextEtcd(ctx), s.seen().Observation
	if of := fmt.Sprint(next.Version, s.Options.Etcd.Extra, o.Etcd.Value().PID); !next.Version.Zero() && of != s.tried.of {
		*s.tried = flagsTrial{of, next.Binary.TryFlags(ctx, s.Options.Etcd, o.Process.Running)}
		if s.tried.err == nil && o.Process.Foreign {
			s.tried.err = s.tryCarried(ctx, next.Candidate, s.adoptedPID(o))
		}
	}
	return s.tried.err
}

// tryCarried tries the settings of the adopted etcd. Status names those that cannot be read or carried over.
func (s *start) tryCarried(ctx context.Context, next etcd.Candidate, pid int) error {
	old, err := etcd.ReadRunning(pid)
	if err != nil {
		return nil
	}
	c := s.Options.Etcd
	if c.Carried, _, err = next.Fit(ctx, c, old.Adoption(c).Flags); err != nil {
		return nil
	}
	if err := next.Binary.TryCarried(ctx, c); err != nil {
		return fmt.Errorf("with its settings carried over, %w, or list the flag in adopt-ignore", err)
	}
	return nil
}

// loginFails tries these settings' login on this node's etcd, or else on a peer's.
func (s *start) loginFails(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	view, _ := s.Parts.Source.View(ctx) // lookAtPeers reports a failure
	for _, p := range append([]cluster.Peer{{Host: s.Config.Host, ClientPort: s.Config.ClientPort}}, view.Peers...) {
		if len(doctor.Shut(ctx, s.Here(), p.Host, p.ClientPort)) > 0 {
			continue
		}
		c := s.Parts.Dial(p.ClientURL(s.Parts.Secure.Client))
		_, err := c.Status(ctx)
		if err == nil {
			err = c.CheckRoot(ctx)
		}
		c.Close()
		if errors.Is(err, etcd.ErrNotRoot) {
			return err
		} else if errors.Is(err, etcd.ErrDenied) {
			return fmt.Errorf("%w; set --etcd-user and --etcd-password-file to a user with the root role", err)
		} else if err == nil {
			break
		}
	}
	return nil
}

// misconfigured finds a decision that lasts until the settings or the data directory change.
func (s *start) misconfigured(context.Context) error {
	if e := s.seen(); e.Decision.Code.Misconfigured() || s.neverDiscovered(e) {
		return inManual(e.Decision)
	}
	return nil
}

// awaitsOperator finds the other decisions that only an operator can end.
func (s *start) awaitsOperator(context.Context) error {
	if d := s.seen().Decision; d.Verb == plan.VerbRefuse && !d.Code.Misconfigured() || d.Code == "node_left" {
		return inManual(d)
	}
	return nil
}

// agentFails adds what only a running agent has learned, such as why etcd exits.
func (s *start) agentFails(ctx context.Context) error {
	if s.own.Name == "" {
		return nil
	}
	if s.own.Crashes > 1 && !s.own.Etcd.Healthy {
		return fmt.Errorf("etcd keeps exiting: %s", s.own.LastExit)
	}
	if s.own.StoreError != "" && s.store != nil && s.store.Fault() == nil {
		return fmt.Errorf("these settings reach the store, but the running agent does not; restart it, so that it reads its settings and credentials again: %s", s.own.StoreError)
	}
	e, err := agent.Look(ctx, s.Options, s.Parts, lookLimit)
	if d := e.Decision; err == nil && d.Verb == plan.VerbRefuse && d.Code != s.seen().Decision.Code {
		return inManual(d)
	}
	return nil
}

func inManual(d plan.Decision) error {
	return fmt.Errorf("%s; see `quorate manual codes#%s`", d.Line(), d.Code)
}
