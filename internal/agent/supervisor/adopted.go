package supervisor

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/slice"
)

// adoptedFile holds the flags of the etcd that ran on this machine before quorate's.
const adoptedFile = "adopted-flags.json"

// rereadAfter is the pause after the running etcd's settings could not be read.
const rereadAfter = 30 * time.Second

type adoptedNote struct {
	Flags []string `json:"flags"`
}

// adopted is what quorate keeps of an etcd that it did not start.
type adopted struct {
	// Of the loop alone.
	old      etcd.Running // the process last read
	readAt   time.Time    // of a failed read
	recorded bool         // own is in the file
	saved    adoptionNote // as in its file

	cannotStart atomic.Bool

	mu    sync.Mutex
	facts adoptedFacts
	shown []string // what the next etcd gets, or the last one got
}

// adoptedFacts are replaced, never changed in place.
type adoptedFacts struct {
	own     *adoptedNote    // of this machine's etcd; nil: unread
	charter cluster.Charter // the current one, as far as known
	shared  adoptionNote
	foreign bool     // the old etcd still runs
	pid     int      // its process; 0: not found
	lost    []string // while it does: what quorate leaves behind, or could not read
}

// applies is false if quorate bootstrapped the cluster: an etcd run by hand there sets nothing.
func (f adoptedFacts) applies() bool { return f.charter.Identity() == "" || f.charter.Adopted() }

// flags are this machine's own, or on a replacement the cluster's.
func (f adoptedFacts) flags() []string {
	if f.own != nil && f.applies() {
		return f.own.Flags
	}
	portable, _ := etcd.Portable(f.sharedFlags()) // the store does not get to name files
	return portable
}

func (a *adopted) load() adoptedFacts {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.facts
}

func (a *adopted) store(f adoptedFacts) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.facts = f
}

// show reports whether the flags differ from the last ones.
func (a *adopted) show(flags []string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	changed := !slices.Equal(a.shown, flags)
	a.shown = flags
	return changed
}

// carriedFlags are for status. Of an etcd that an earlier agent started, they are what it was to get.
func (sv *Supervisor) carriedFlags() []string {
	a := &sv.adopted
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.shown != nil || a.facts.foreign || sv.proc == nil {
		return a.shown
	}
	return etcd.Shown(sv.Etcd, etcd.Wanted(sv.Etcd, a.facts.runningFlags()))
}

func (sv *Supervisor) recallAdopted() {
	var n adoptedNote
	if sv.Recall(adoptedFile, &n, "could not read the adopted etcd's flags; using those of the bootstrap record") {
		sv.adopted.facts.own, sv.adopted.recorded = &n, true
	}
}

// observeAdopted reads each etcd that quorate did not start, once. It returns the flags for the ledger.
func (sv *Supervisor) observeAdopted(now time.Time, disk cluster.Disk) (portable []string) {
	a := &sv.adopted
	f := a.load()
	if c := sv.Ledger.Facts().Charter; c.Known() {
		f.charter = c.Value()
	} else if disk.Stamp != nil {
		f.charter = disk.Stamp.Charter
	}
	f.foreign = sv.foreign && f.applies()
	if f.foreign && !a.old.Alive() && now.Sub(a.readAt) > rereadAfter {
		if err := sv.readOld(&f); err != nil {
			a.readAt = now
			f.lost = []string{fmt.Sprintf("any setting that could not be read (%v); run the agent as etcd's user, or copy the settings to etcd-flags", err)}
		}
	}
	if f.own != nil && !a.recorded && !sv.ReadOnly {
		err := node.WriteJSON(sv.Path(adoptedFile), f.own)
		a.recorded = err == nil
		sv.WarnOnce("could not record the adopted etcd's flags", err)
	}
	a.store(f)
	if f.own == nil || !f.applies() {
		return nil
	}
	portable, _ = etcd.Portable(etcd.Wanted(etcd.Config{Ignored: sv.Etcd.Ignored}, f.own.Flags))
	return portable
}

func (sv *Supervisor) readOld(f *adoptedFacts) (err error) {
	pid := sv.PID()
	if pid == 0 {
		if pid, err = etcd.Listener(sv.Etcd); err != nil {
			return err
		}
	}
	f.pid = pid
	old, err := etcd.ReadRunning(pid)
	if err != nil {
		return err
	}
	found := old.Adoption(sv.Etcd)
	sv.adopted.old, sv.adopted.recorded = old, false
	lost := slice.Pick(found.Lost, func(o etcd.Omitted) (string, bool) { return o.String(), !sv.Etcd.Ignores(o.Flag) })
	unset := slice.Map(slice.Without(old.Runtime, sv.Environ), func(variable string) string { return variable + " (set it in the agent's environment)" })
	f.own, f.lost = &adoptedNote{found.Flags}, slices.Concat(old.Doubts, lost, unset)
	return nil
}

// withAdopted puts the adopted flags before the operator's, which win.
func (sv *Supervisor) withAdopted(extra []string) []string {
	c := sv.Etcd
	c.Extra = extra
	return append(etcd.Wanted(c, sv.adopted.load().runningFlags()), extra...)
}

// carryOver returns the adopted settings for an etcd that is about to start with c.
func (sv *Supervisor) carryOver(ctx context.Context, e etcd.Candidate, c etcd.Config, starts cluster.Charter) ([]etcd.Setting, error) {
	if old := sv.adopted.old; old.Alive() { // it has closed its client port, but holds the data and other ports
		return nil, fmt.Errorf("the etcd that quorate did not start has not exited yet (pid %d)", old.PID())
	}
	f := sv.adopted.load()
	f.shared.Unapplied = false
	sv.adopted.store(f)
	if starts.Epoch > f.charter.Epoch {
		f.charter = starts
	}
	carried, omitted, err := e.Fit(ctx, c, f.flags())
	if err != nil {
		return nil, err
	}
	carried, unbound := etcd.Bindable(carried)
	sv.showCarried(carried)
	sv.Notice("carried", listed("etcd runs without these settings of the adopted etcd: %s; list them in adopt-ignore to accept that", slice.Map(append(omitted, unbound...), etcd.Omitted.String)))
	return carried, nil
}

func (sv *Supervisor) showCarried(carried []etcd.Setting) {
	if flags := etcd.Flags(carried); sv.adopted.show(flags) {
		sv.Log.Info("carrying over the adopted etcd's settings", "flags", flags)
		sv.Wake()
	}
}
