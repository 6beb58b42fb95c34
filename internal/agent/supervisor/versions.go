package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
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
// etcd that this agent did not start is recorded as soon as it tells, because the data has only the minor version.
func (sv *Supervisor) observeVersions(self plan.Self, f *Facts) {
	runs, err := etcd.ParseVersion(f.Etcd.Value().Version)
	onOurData := sv.proc != nil && !sv.foreign || f.Disk.Stamp != nil && f.Disk.MemberID != 0 && f.Disk.MemberID == f.Etcd.Value().MemberID
	if err == nil && onOurData && runs != sv.ran && !sv.ReadOnly {
		sv.WarnOnce("could not record the running etcd version", sv.recordRun(runs))
	}
	if runs.Zero() {
		runs = sv.ran
	}
	f.Process.V2, f.Process.Elder, f.Process.ElderUnread = sv.v2.facts(runs)
	f.Process.Binaries, f.Process.Rolled = sv.binaries(), sv.roll.done
	f.Process.LastRun = plan.LastRun{Version: sv.ran, Elder: f.Process.Elder}
	own := plan.Observation{Self: self, Disk: f.Disk, Process: f.Process, Etcd: f.Etcd}
	f.Process.Offers = plan.Offered(own, plan.StartEtcd{State: "resume"}, f.Process.LastRun)
	if mayResume := f.Disk.State == cluster.DiskData && f.Disk.Damage == ""; mayResume && !f.Process.Running {
		f.Process.LastRun = sv.lastRun()
	}
	f.Process.Unusable = sv.unusable()
}

func (sv *Supervisor) binaries() plan.Binaries {
	return plan.Binaries{Named: sv.Offers.Versions(), All: sv.Offers.WithFormer(), Silent: sv.Offers.Silent()}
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

// stoppedData is what the data of a stopped etcd told when its files were last read.
type stoppedData struct {
	files string // etcd.Signature; empty: the read failed
	ran   plan.LastRun
}

// lastRun returns what is known of the versions that have run on the data of a stopped etcd. A
// large log takes a second to read, so the data is read again only after it has changed.
func (sv *Supervisor) lastRun() plan.LastRun {
	dir := sv.Etcd.DataDir
	files, recorded := etcd.Signature(dir), LastRun(dir)
	if files != "" && files == sv.stopped.files && recorded == sv.stopped.ran.Version {
		return sv.stopped.ran
	}
	agreed, format, err := etcd.DataVersion(dir)
	ran := plan.LastRun{Version: recorded, Agreed: agreed, Format: format}
	if mayHoldV2(recorded) || recorded.Zero() && mayHoldV2(agreed) {
		found, unread := sv.v2.look()
		ran.Elder, err = found.Elder(), errors.Join(err, unread)
	}
	if sv.stopped = (stoppedData{files, ran}); err != nil {
		sv.Log.Debug("could not read the data's etcd version or v2 content", "error", err)
		sv.stopped.files = ""
	}
	return ran
}

// EtcdFor returns the binary of the etcd that the planner has chosen.
func (sv *Supervisor) EtcdFor(ctx context.Context, choice plan.EtcdChoice) (etcd.Candidate, error) {
	c, err := sv.binaryOf(ctx, choice)
	if err == nil {
		sv.Log.Info("selected the etcd version to start", "version", c.Version, "reason", choice.Why)
	}
	return c, err
}

// ComesBack fails if the etcd that is to start after a planned stop could not. nil is no such stop.
func (sv *Supervisor) ComesBack(ctx context.Context, choice *plan.EtcdChoice) error {
	if choice == nil {
		return nil
	}
	if _, err := sv.binaryOf(ctx, *choice); err != nil {
		return fmt.Errorf("not stopping etcd, because it could not start again: %w", err)
	}
	return nil
}

// binaryOf checks the binaries again, because one may have been replaced since it reported its
// version. After a change it returns node.ErrStale, and the next round chooses again.
func (sv *Supervisor) binaryOf(ctx context.Context, choice plan.EtcdChoice) (etcd.Candidate, error) {
	refresh := sv.Offers.Refresh
	if choice.AskAgain {
		refresh = sv.Offers.Insist
	}
	if err := refresh(ctx); err != nil {
		return etcd.Candidate{}, err
	}
	c, found := sv.Offers.Exact(choice.Version)
	switch {
	case !sv.binaries().Equal(choice.Among):
		return etcd.Candidate{}, fmt.Errorf("%w: the binaries that --etcd provides have changed", node.ErrStale)
	case choice.Version.Zero():
		return etcd.Candidate{}, errors.New(choice.Why)
	case !found:
		return etcd.Candidate{}, fmt.Errorf("cannot start etcd: version %s is no longer available", choice.Version)
	}
	return c, nil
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

// unusable returns the binaries in --etcd that cannot run.
func (sv *Supervisor) unusable() (all []cluster.Unusable) {
	for _, u := range sv.Offers.Unfit() {
		one := cluster.Unusable{Version: u.Version, Why: fmt.Sprintf("etcd %s: %v", u.Version, u.Err)}
		if u.Version.Zero() { // it has not run
			one = cluster.UnusableNamedIn(u.Err.Error())
		}
		all = append(all, one)
	}
	return all
}
