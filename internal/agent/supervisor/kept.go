package supervisor

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/clock"
)

// keepAgainAfter is the pause after a copy of the adopted etcd's binary has failed.
const keepAgainAfter = 10 * time.Second

// watchKept makes sure, while the adopted etcd still runs, that this node can start its version.
// It also tells the operator what other machines will need.
func (sv *Supervisor) watchKept(ctx context.Context) {
	for pause := previewPace; ctx.Err() == nil; clock.Sleep(ctx, pause) {
		pause = previewPace
		runs, err := etcd.ParseVersion(sv.Latest().Report.Etcd.Version)
		if err == nil {
			sv.Notice("kept", sv.neededElsewhere(runs))
		}
		if f := sv.adopted.load(); !f.foreign {
			sv.Notice("successor", sv.binaryGone())
		} else if err == nil && !sv.ReadOnly {
			if err = sv.Offers.Keep(ctx, f.pid, runs); err != nil {
				pause, err = keepAgainAfter, fmt.Errorf("do not stop the old etcd yet: %w", err)
			}
			sv.Notice("successor", err)
		}
	}
}

// neededElsewhere is nil if a new machine with this node's settings could run the same minor version.
func (sv *Supervisor) neededElsewhere(runs etcd.Version) error {
	if !sv.Offers.OnlyKept(runs) {
		return nil
	}
	return fmt.Errorf("a replacement machine needs etcd %s, which --etcd does not provide: copy %s to it, "+
		"or upgrade to the built-in etcd (`quorate manual rolling-restarts#upgrade-etcd`)", runs, sv.Offers.KeptAt())
}

// binaryGone reports a running etcd that could not start again, as after the removal of its kept copy.
func (sv *Supervisor) binaryGone() error {
	o := sv.Latest().Observation
	runs, err := etcd.ParseVersion(o.Etcd.Value().Version)
	if _, found := sv.Offers.OfMinor(runs); err != nil || found || o.Process.Foreign ||
		!plan.ChooseEtcd(o, plan.StartEtcd{State: "resume"}).Version.Zero() {
		return nil
	}
	return fmt.Errorf("etcd %s runs, but could not start again, because its binary is gone: install it as %s", runs, sv.Offers.KeptPath(runs))
}
