package supervisor

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

// flagsFile holds what this node knows of the operator's flags for etcd.
const flagsFile = "etcd-flags.json"

// etcdFlags are the operator's own flags for etcd, which may change while the agent
// runs: what the next one is started with, and what the one that runs was.
type etcdFlags struct {
	next, run atomic.Pointer[[]string]
	refused   atomic.Pointer[[]string] // etcd did not come up with them; as the file says
	unknown   atomic.Pointer[string]   // why the newest are not taken over; nil or "": they are

	worked *[]string // etcd was healthy with them last; as the file says; of the loop alone
}

// forNext is never nil: none are flags that may work, too, and are recorded as such.
func (f *etcdFlags) forNext(atStart []string) []string {
	return append([]string{}, *cmp.Or(f.next.Load(), &atStart)...)
}

func (f *etcdFlags) ofRunning(atStart []string) []string { return *cmp.Or(f.run.Load(), &atStart) }

// Compacts says that the running etcd has been told what to forget.
func (sv *Supervisor) Compacts() bool {
	return slices.ContainsFunc(sv.withAdopted(sv.flags.ofRunning(sv.Etcd.Extra)), func(f string) bool { return strings.HasPrefix(strings.TrimLeft(f, "-"), "auto-compaction-") })
}

// SetFlags sets the operator's flags for the next start of etcd.
func (sv *Supervisor) SetFlags(flags []string) { sv.flags.next.Store(&flags) }

func same(flags *[]string, as []string) bool { return flags != nil && slices.Equal(*flags, as) }

// why says which flags of the operator's etcd is not started with; "": it is.
func (f *etcdFlags) why(atStart []string) string {
	if next := f.forNext(atStart); same(f.refused.Load(), next) {
		return fmt.Sprintf("etcd fails to start with the flags %q, so it runs with the last working ones; correct them", next)
	}
	return ""
}

// RefuseFlags says why flags that the operator wants are not taken over; "": they are.
func (sv *Supervisor) RefuseFlags(why string) {
	sv.flags.unknown.Store(&why)
	sv.Wake()
}

// tellFlags puts into the report what is wrong with the operator's flags.
func (sv *Supervisor) tellFlags(r *cluster.Report) {
	r.FlagsRefused = sv.flags.why(sv.Etcd.Extra)
	if why := sv.flags.unknown.Load(); why != nil && *why != "" {
		r.FlagsRefused, r.FlagsUnknown = *why, true
	}
}

// flagsFor are the operator's flags for a start of etcd.
func (sv *Supervisor) flagsFor(s plan.StartEtcd) (flags []string, news bool) {
	f := plan.Flags{Next: sv.flags.forNext(sv.Etcd.Extra), Run: sv.flags.run.Load(), Worked: sv.flags.worked, Refused: sv.flags.refused.Load()}
	flags, news, refused := plan.FlagsFor(f, s, sv.roll.done, sv.launch.crashes)
	if refused != f.Refused {
		sv.flags.refused.Store(refused)
		sv.recordFlags()
	}
	if why := sv.flags.why(sv.Etcd.Extra); why != "" && !news {
		sv.Log.Error(why, "started_with", flags)
	}
	return flags, news
}

// distrustFlags has etcd started as it was before, until there are other flags.
func (sv *Supervisor) distrustFlags() {
	run := sv.flags.run.Load()
	if run == nil && sv.roll.done.Flags { // an earlier agent has started it
		run = new(sv.flags.forNext(sv.Etcd.Extra))
	}
	if run != nil && sv.flags.worked != nil && !same(sv.flags.worked, *run) {
		sv.flags.refused.Store(run)
		sv.recordFlags()
	}
}

// noteFlags remembers with which flags an etcd that we have started is healthy.
func (sv *Supervisor) noteFlags() {
	run := sv.flags.run.Load()
	if run == nil || same(sv.flags.worked, *run) {
		return
	}
	sv.flags.worked = run
	if same(sv.flags.refused.Load(), *run) {
		sv.flags.refused.Store(nil)
	}
	sv.recordFlags()
}

type flagsNote struct {
	Worked  *[]string `json:"worked,omitempty"`
	Refused *[]string `json:"refused,omitempty"`
}

// recordFlags makes it durable, if the disk has room: etcd does not wait for it.
func (sv *Supervisor) recordFlags() {
	if err := node.WriteJSON(sv.Path(flagsFile), flagsNote{sv.flags.worked, sv.flags.refused.Load()}); err != nil {
		sv.Log.Warn("could not record etcd's working flags", "error", err)
	}
}

// WorkedFlags are those of the operator's with which etcd was healthy last; nil: none are
// known.
func WorkedFlags(dataDir string) *[]string {
	var n flagsNote
	if node.ReadJSON(filepath.Join(dataDir, flagsFile), &n) != nil {
		return nil
	}
	return n.Worked
}

// recallFlags reads what recordFlags has written; a file that makes no sense is none.
func (sv *Supervisor) recallFlags() {
	var n flagsNote
	if sv.Recall(flagsFile, &n, "could not read etcd's last working flags") {
		sv.flags.worked = n.Worked
		sv.flags.refused.Store(n.Refused)
	}
}

// unproven says that the etcd started last has flags that have not worked yet, where
// others have.
func (f *etcdFlags) unproven() bool {
	run := f.run.Load()
	return run != nil && f.worked != nil && !same(f.worked, *run)
}

// triesNews says that the etcd started last has flags or a version that are new: that it
// ends is no fault of the machine, and it goes back to what it was.
func (sv *Supervisor) triesNews() bool {
	p := sv.roll.done
	return sv.flags.unproven() || !p.Before.Zero() && !p.Up && p.Failed == nil
}
