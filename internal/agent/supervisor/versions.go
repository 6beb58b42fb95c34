package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/durable"
)

// RanFile, in etcd's data directory, says which version of etcd ran on that data
// last: it is durable before that version starts, and goes where the data goes.
const RanFile = "quorate-etcd.json"

const (
	offersPace = 10 * time.Second // between two looks at what --etcd names
	v2Pace     = 5 * time.Second  // and at what the data holds of the v2 store
)

// observeVersions notes what this node could run and what stands in its way. An
// etcd that an earlier agent has started is recorded as soon as it tells.
func (sv *Supervisor) observeVersions(o *plan.Observation) {
	runs, err := etcd.ParseVersion(o.Etcd.Value().Version)
	if err == nil && sv.proc != nil && !sv.foreign && runs != sv.ran && !sv.ReadOnly {
		sv.WarnOnce("could not record the running etcd version", sv.recordRun(runs))
	}
	if runs.Zero() {
		runs = sv.ran
	}
	o.Process.V2, o.Process.Elder, o.Process.ElderUnread = sv.v2.facts(runs)
	o.Process.Offers = sv.offered(*o, plan.StartEtcd{State: "resume"}, plan.LastRun{Version: sv.ran, Elder: o.Process.Elder})
	o.Process.Unusable, o.Process.Unfit = sv.unusable()
}

// offered is what a start may take: what --etcd names, and where that cannot go on with the
// data, or did not come up in a roll, also what a URL before it has fetched.
func (sv *Supervisor) offered(o plan.Observation, s plan.StartEtcd, ran plan.LastRun) []cluster.Version {
	o.Process.Offers = sv.Offers.Versions()
	if v, _ := plan.StartAs(o, s, ran); v.Zero() || sv.roll.done.Failed != nil {
		return sv.Offers.WithFormer()
	}
	return o.Process.Offers
}

// recordRun says durably that our data is of a version from now on. What is recorded
// already needs no room on a full disk.
func (sv *Supervisor) recordRun(v cluster.Version) error {
	if dir := sv.Etcd.DataDir; LastRun(dir) != v {
		if err := WriteRun(dir, v); err != nil {
			return fmt.Errorf("recording the etcd version: %w", err)
		}
	}
	sv.ran = v
	return nil
}

// WriteRun records, durably when it returns nil, that data is of a version.
func WriteRun(etcdDir string, v cluster.Version) error {
	raw, err := json.Marshal(v)
	if err == nil {
		err = durable.WriteFile(filepath.Join(etcdDir, RanFile), raw, 0o600)
	}
	return err
}

// LastRun is the version recorded of data; zero: none is. A file that makes no sense
// is none: the data itself tells its minor.
func LastRun(etcdDir string) (v cluster.Version) {
	raw, err := os.ReadFile(filepath.Join(etcdDir, RanFile))
	if err != nil || json.Unmarshal(raw, &v) != nil {
		return cluster.Version{}
	}
	return v
}

// lastRun is what is known of the versions that have run on our data.
func (sv *Supervisor) lastRun() plan.LastRun {
	agreed, format, err := etcd.DataVersion(sv.Etcd.DataDir)
	if err != nil {
		sv.Log.Debug("could not read the data's etcd version", "error", err)
	}
	ran := plan.LastRun{Version: LastRun(sv.Etcd.DataDir), Agreed: agreed, Format: format}
	if mayHoldV2(ran.Version) || ran.Version.Zero() && mayHoldV2(agreed) { // a large log takes a second
		found, err := sv.v2.look()
		if err != nil {
			sv.Log.Debug("could not read the data's v2 content", "error", err)
		}
		ran.Elder = found.Elder()
	}
	return ran
}

// EtcdFor is the etcd that a start takes.
func (sv *Supervisor) EtcdFor(ctx context.Context, o plan.Observation, s plan.StartEtcd) (etcd.Candidate, error) {
	c, why, err := sv.choose(ctx, o, s, sv.lastRun())
	if err == nil {
		sv.Log.Info("selected the etcd version to start", "version", c.Version, "reason", why)
	}
	return c, err
}

// ComesBack fails before a turn whose etcd could not be started again, or not as the roll
// wants it: it would stay down, and the roll wait for it.
func (sv *Supervisor) ComesBack(ctx context.Context, o plan.Observation, d plan.Decision) error {
	if d.Verb != plan.VerbTurn || len(d.Steps) == 0 {
		return nil
	}
	s := plan.StartEtcd{State: "resume"}
	if o.Process.Stale.Roll > 0 {
		s.Version = o.Ledger.Roll.Value().Hop
	}
	c, _, err := sv.choose(ctx, o, s, plan.LastRun{Version: sv.ran, Elder: o.Process.Elder})
	if err == nil && !s.Version.Zero() && c.Version != s.Version {
		err = fmt.Errorf("etcd %s would start, but the roll requires %s", c.Version, s.Version)
	}
	if err != nil {
		return fmt.Errorf("not stopping etcd, because it could not start again: %w", err)
	}
	return nil
}

// choose is the etcd that a start would take on data on which ran is known to have run, and
// why that one. What --etcd names is looked at anew: a binary may have been replaced since
// it was asked for its version.
func (sv *Supervisor) choose(ctx context.Context, o plan.Observation, s plan.StartEtcd, ran plan.LastRun) (c etcd.Candidate, why string, err error) {
	if err := sv.Offers.Refresh(ctx); err != nil {
		return c, "", err
	}
	o.Process.Offers = sv.offered(o, s, ran)
	v, why := plan.StartAs(o, s, ran)
	other := func() bool { return v.Zero() || v != s.Version && !v.SameMinor(ran.Version) }
	if s.State == "resume" && v != ran.Version && (v.Zero() || v != s.Version) && sv.Offers.Silent() != "" { // it may be what ran last
		if err := sv.Offers.Insist(ctx); err != nil {
			return c, "", err
		}
		o.Process.Offers = sv.offered(o, s, ran)
		v, why = plan.StartAs(o, s, ran)
		if who := sv.Offers.Silent(); who != "" && other() && !ran.Version.Zero() {
			return c, "", fmt.Errorf("cannot start etcd: %s does not report its version, and may be the binary that last ran on this data", who)
		}
	}
	if v.Zero() {
		return c, "", fmt.Errorf("cannot start etcd: %s", why)
	}
	c, found := sv.Offers.Exact(v)
	if !found {
		return c, "", fmt.Errorf("cannot start etcd: version %s is no longer available", v)
	}
	return c, why, nil
}

// watchOffers looks at what --etcd names, again and again: a version that an
// operator adds is offered without a restart.
func (sv *Supervisor) watchOffers(ctx context.Context) {
	for ctx.Err() == nil {
		sv.Offers.Fetch(ctx)
		problems := []error{sv.Offers.Refresh(ctx)}
		for _, u := range sv.Offers.Unfit() {
			problems = append(problems, fmt.Errorf("%s: %w", u.Path, u.Err))
		}
		if ctx.Err() == nil {
			sv.WarnOnce("an etcd binary in --etcd cannot be run", errors.Join(problems...))
		}
		clock.Sleep(ctx, offersPace)
	}
}

// unusable returns the binaries in --etcd that cannot run, and the same as text.
func (sv *Supervisor) unusable() (all []cluster.Unusable, texts []string) {
	for _, u := range sv.Offers.Unfit() {
		one := cluster.Unusable{Version: u.Version, Why: fmt.Sprintf("etcd %s: %v", u.Version, u.Err)}
		if u.Version.Zero() { // it has not run
			one = cluster.UnusableNamedIn(u.Err.Error())
		}
		all, texts = append(all, one), append(texts, one.Why)
	}
	return all, texts
}
