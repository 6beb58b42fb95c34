package supervisor

import (
	"context"
	"os"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// caFile, beside etcd's pid file, holds the fingerprint of the authority files
// that the running etcd has read.
const caFile = "etcd.ca"

// notKnown is nobody's fingerprint.
const notKnown = "not known"

// authorities is what etcd trusts, against what its files say. Of the loop alone.
type authorities struct {
	read  string    // fingerprint at etcd's start
	seen  string    // of the files now, while it is another
	since time.Time // for how long: zero while nothing is to be done
	gap   string    // the last finding of caGap

	renewal renewal
}

// noteAuthorities records what an etcd that is about to start will read. Files
// that change between this and its start make one restart more than is needed.
func (sv *Supervisor) noteAuthorities() {
	sv.ca = authorities{}
	files := sv.Etcd.Authorities()
	if len(files) == 0 {
		_ = os.Remove(sv.Path(caFile))
		return
	}
	sv.ca.read, _ = tlsfiles.Fingerprint(files) // etcd will say what is wrong with them
	if err := durable.WriteFile(sv.Path(caFile), []byte(sv.ca.read), 0o600); err != nil {
		sv.Log.Warn("could not record which CA certificates etcd trusts", "error", err)
	}
}

// recallAuthorities is noteAuthorities for an etcd that is adopted. Where no
// agent has recorded it, files that are older than the process are what it read.
func (sv *Supervisor) recallAuthorities(p node.Process) {
	sv.ca = authorities{read: notKnown}
	files := sv.Etcd.Authorities()
	if raw, err := os.ReadFile(sv.Path(caFile)); err == nil {
		sv.ca.read = string(raw)
		return
	}
	const coarse = 2 * time.Second // of a process's start time
	for _, f := range files {
		if info, err := os.Stat(f); err != nil || info.ModTime().After(p.Started().Add(-coarse)) {
			return
		}
	}
	sv.ca.read, _ = tlsfiles.Fingerprint(files)
}

// observeAuthorities compares the two. Files that cannot be read whole are no
// reason to restart: etcd would not start with them.
func (sv *Supervisor) observeAuthorities(ctx context.Context, now time.Time, member cluster.MemberID, p *plan.Process) {
	files := sv.Etcd.Authorities()
	if len(files) == 0 || sv.proc == nil || sv.foreign {
		sv.ca.since = time.Time{}
		return
	}
	switch sum, err := tlsfiles.Fingerprint(files); {
	case err != nil, sum == sv.ca.read:
		sv.ca.since = time.Time{}
	case sv.ca.since.IsZero(), sum != sv.ca.seen:
		sv.ca.seen, sv.ca.since, sv.ca.renewal = sum, now, renewal{}
	}
	if sv.ca.since.IsZero() {
		sv.ca.gap, sv.ca.renewal = "", renewal{}
		return
	}
	p.Stale = cluster.Stale{Why: plan.StaleCA, Since: sv.ca.since, Renewed: sv.observeRenewal(ctx)}
	if p.Stale.Renewed {
		p.Handshakes = sv.shakeHands(ctx, member)
	}
	if sv.ca.renewal.peer { // the handshakes tell the same for each voter
		sv.ca.gap = ""
	} else {
		sv.ca.gap = sv.caGap(ctx, member)
	}
	p.CAGap = sv.ca.gap
}
