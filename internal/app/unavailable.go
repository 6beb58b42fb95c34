package app

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/dns/publish"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/smallfile"
)

// A member with data needs that data, its TLS files and its etcd. It starts without whatever else
// is unavailable (see input.Unavailable); status names it, and each use tries it again. A malformed
// setting is an error for every node, and so is anything unavailable at a first start.

// secretPatience is how long an agent waits for a secret's file, unless a first start depends on it.
const secretPatience = time.Second

// fatal returns the problems that keep this node from starting.
func (w *Wiring) fatal(problems ...error) []error {
	return slices.DeleteFunc(problems, func(err error) bool { return err == nil || w.resumes && input.IsUnavailable(err) })
}

// openStore returns nil without a URL.
func (w *Wiring) openStore(ctx context.Context, key, url string) (*store.Store, error) {
	if url == "" {
		return nil, nil
	}
	open := store.Open
	if w.resumes {
		open = store.OpenEventually
	}
	st, err := open(ctx, url, w.Config.Cluster)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return st, nil
}

// watchDependencies has status name what is unavailable. A secret's next use may be hours away.
// It also names the backups that are left under an earlier cluster name.
func (w *Wiring) watchDependencies(ctx context.Context, a *agent.Agent) {
	for was := false; ctx.Err() == nil; clock.Pause(ctx, filesEvery) {
		a.Notice("earlier names", agent.EarlierNames(w.Config.DataDir))
		err := w.unavailable(ctx)
		if ctx.Err() != nil {
			return
		}
		if a.Notice(agent.Unavailable, err); was && err == nil {
			w.Parts.Log.Info("everything that the agent ran without is available again")
		}
		was = err != nil
	}
}

// storeOmitted names a store that this member has had, and that its settings now leave out.
func (w *Wiring) storeOmitted() error {
	if w.Config.Store != "" || w.Config.Storeless() || !agent.HadStore(w.Config.DataDir) {
		return nil
	}
	return errors.New("store: not given, but this member has had one, so it takes no backups; restart the agent with that --store, or with --store none")
}

// unavailable tries everything that fatal lets pass. Discovery and etcd's downloads report their own failures.
func (w *Wiring) unavailable(ctx context.Context) error {
	_, err := w.Config.Password()
	problems := append(w.Parts.Seal.Check(), err, w.health.open(), w.storeOmitted())
	if err := w.Config.CheckDataDir(); err != nil {
		problems = append(problems, input.Field("data-dir", fmt.Errorf("%w; make it writable, so that the agent can save its state", err)))
	}
	if w.Config.TLSDir != "" {
		if err := pki.Check(w.Config.TLSDir); err != nil {
			problems = append(problems, input.Field("tls-dir", err))
		}
	}
	for _, st := range []*store.Store{w.Parts.Store, w.Parts.Copy} {
		if st == nil {
			continue
		}
		if err := st.Unopened(ctx); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", st, err))
		}
	}
	if w.names != nil {
		_, err := w.names.publisher(ctx)
		problems = append(problems, err)
	}
	return errors.Join(problems...)
}

// lateNames is a publisher that is opened once the DNS provider's credentials are there.
type lateNames struct {
	open   func(context.Context) (*publish.Publisher, error)
	opened atomic.Pointer[publish.Publisher]
}

// publisher does not wait for a provider's library that hangs on its credentials file.
func (l *lateNames) publisher(ctx context.Context) (*publish.Publisher, error) {
	if p := l.opened.Load(); p != nil {
		return p, nil
	}
	p, err := smallfile.Await(fmt.Sprintf("dns %p", l), func() (*publish.Publisher, error) {
		p, err := l.open(ctx)
		if err != nil {
			return nil, err
		}
		l.opened.CompareAndSwap(nil, p)
		return l.opened.Load(), nil
	})
	if errors.Is(err, smallfile.ErrHung) {
		err = input.Unavailable(fmt.Errorf("dns: loading the credentials: %w", smallfile.ErrHung))
	}
	return p, err
}

func (l *lateNames) isOpen() bool { return l.opened.Load() != nil }

// Reconcile implements agent.Names.
func (l *lateNames) Reconcile(ctx context.Context, wish publish.Wish) (publish.Result, error) {
	p, err := l.publisher(ctx)
	if err != nil {
		return publish.Result{}, err
	}
	return p.Reconcile(ctx, wish)
}
