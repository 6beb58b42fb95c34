package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/slice"
)

const previewPace = time.Second

// watchAdopted shows, while the old etcd still runs, what its successor will and will not get.
// It runs etcd binaries, so it stays off the loop.
func (sv *Supervisor) watchAdopted(ctx context.Context) {
	var done string // the inputs of the preview that is shown
	for ; ctx.Err() == nil; clock.Sleep(ctx, previewPace) {
		f := sv.adopted.load()
		if !f.foreign {
			done = ""
			sv.Notice("adoption", nil)
			continue
		}
		runs, _ := etcd.ParseVersion(sv.Latest().Report.Etcd.Version)
		next, found := sv.Offers.Continuing(runs)
		if !found {
			next = sv.Offers.Newest()
		}
		c := sv.Etcd
		c.Extra = sv.flags.forNext(c.Extra)
		if inputs := fmt.Sprint(f.flags(), f.lost, f.charter.Nonce, f.shared, next, c.Extra); inputs != done {
			err := sv.preview(ctx, next, c, f)
			if err == nil {
				done = inputs
			}
			if ctx.Err() == nil {
				sv.WarnOnce("could not check the adopted etcd's settings", err)
			}
		}
	}
}

func (sv *Supervisor) preview(ctx context.Context, next etcd.Candidate, c etcd.Config, f adoptedFacts) error {
	carried, omitted, err := next.Fit(ctx, c, f.flags())
	if err != nil {
		return err
	}
	c.Carried = carried
	if sv.adopted.load().foreign { // else the start has shown what it used
		sv.Notice("adoption", errors.Join(
			listed("check before you stop the old etcd; not carried over: %s", slices.Concat(f.lost, slice.Map(omitted, etcd.Omitted.String))),
			listed("kept on this machine only: %s; give replacement members theirs in etcd-flags", etcd.Shown(c, f.unshared(c)))))
		sv.showCarried(carried)
	}
	return nil
}

// unshared are this member's flags that a replacement would not get.
func (f adoptedFacts) unshared(c etcd.Config) []string {
	portable, local := etcd.Portable(etcd.Wanted(c, f.flags()))
	if f.charter.Epoch == 0 || f.shared.Pending { // the adoption will record them
		return local
	}
	return append(local, slices.DeleteFunc(portable, func(flag string) bool { return slices.Contains(f.sharedFlags(), flag) })...)
}

// listed is nil for no items.
func listed(format string, items []string) error {
	if len(items) == 0 {
		return nil
	}
	return fmt.Errorf(format, strings.Join(items, ", "))
}
