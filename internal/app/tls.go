package app

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/sys/scratch"
)

const (
	certsEvery = 2 * time.Second
	// newKeyAfter is how long no member may have waited for a restart before a new CA key is used.
	// It covers the delay until a changed CA file shows in the reports.
	newKeyAfter = 10 * time.Second
)

// issueCerts gives a node with --tls-dir its certificates, before anything listens.
func (w *Wiring) issueCerts() error {
	if w.Config.TLSDir == "" {
		return nil
	}
	if _, err := w.Config.OwnCerts().Renew(time.Now(), func(trusted bool) bool { return !trusted }); err != nil {
		return fmt.Errorf("tls-dir: issuing this node's certificates: %w", w.Config.RenewalFailure(err))
	}
	return nil
}

// renewCerts keeps them current. A running etcd trusts only the CAs that it started with, so
// a new CA key is not used while any member still has to restart.
func (w *Wiring) renewCerts(ctx context.Context, a *agent.Agent) {
	var calm time.Time // since when a new key has been ready for use
	said := ""
	for ; w.Config.TLSDir != "" && ctx.Err() == nil; clock.Sleep(ctx, certsEvery) {
		ready := false
		written, err := w.Config.OwnCerts().Renew(time.Now(), func(trusted bool) bool {
			o := a.Explain().Observation
			ready = o.Process.Stale.Why == "" && !slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return r.Stale.Why != "" })
			ready = ready || !trusted && len(plan.KnownMembers(o)) == 1 // its restart waits for this certificate
			return ready && !calm.IsZero() && time.Since(calm) >= newKeyAfter
		})
		calm = clock.Onset(calm, ready, time.Now())
		if len(written) > 0 {
			w.Parts.Log.Info("renewed this node's certificates", "files", written)
		}
		if err != nil && err.Error() != said {
			w.Parts.Log.Warn("cannot renew this node's certificates", "error", err)
		}
		said = fmt.Sprint(err)
		a.JobResult("renewing the node's certificates", err)
	}
}

// WithTemporaryCerts gives a read-only command the certificates of a node with --tls-dir,
// without writing to its data directory. Validate reports a CA that cannot issue them.
func WithTemporaryCerts(ctx context.Context, c config.Config) (with config.Config, remove func(), err error) {
	if c.TLSDir == "" || pki.Check(c.TLSDir) != nil {
		return c, func() {}, nil
	}
	dir, err := scratch.Dir("quorate-tls-", c.DataDir)
	if err != nil {
		return c, func() {}, fmt.Errorf("tls-dir: issuing a temporary certificate: %w", err)
	}
	c = c.WithCertsIn(dir)
	n := c.Filled(ctx).OwnCerts()
	n.Hosts = slices.DeleteFunc(n.Hosts, func(h string) bool { return h == "" }) // explain --agent needs no --host
	if _, err = n.Renew(time.Now(), nil); err != nil {
		err = fmt.Errorf("tls-dir: issuing a temporary certificate: %w", err)
	}
	return c, func() { _ = os.RemoveAll(dir) }, err
}
