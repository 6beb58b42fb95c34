package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
)

// The checks of the state files in a data directory. Where the ledger repeats a file, the check
// first removes that record from its copy, so that only the file can give the result.

// The flags of the etcd that was adopted: one for all members, and one for its own machine.
const adoptedQuota, adoptedOwnFlag = "--quota-backend-bytes=123456789", "--distributed-tracing-instance-id=old"

// observes waits for an observation of the host's agent that is as wanted.
func (h *host) observes(what string, ok func(plan.Observation) bool) (o plan.Observation) {
	h.r.t.Helper()
	h.r.eventually(20*time.Second, h.name+" observes "+what, func() error {
		e, err := control.NewClient(h.url(2378), http.DefaultClient).Explain(h.r.t.Context())
		if o = e.Observation; err == nil && !ok(o) {
			err = errors.New(e.Line)
		}
		return err
	})
	return o
}

// shows waits for a status with that code, which is empty for a healthy cluster.
func (h *host) shows(code status.Code) (s control.Status) {
	h.r.t.Helper()
	h.r.eventually(time.Minute, fmt.Sprintf("the status of %s has code %q", h.name, code), func() (err error) {
		if s, err = h.status(); err == nil && s.Code != code {
			err = fmt.Errorf("%s: %s", s.Code, s.Reason)
		}
		return err
	})
	return s
}

// remembersVeto: the node that the release's member vetoed stays refused, although that member is now silent.
func (f fixture) remembersVeto() {
	must(f.t, os.RemoveAll(f.object("ledger/0000000001/claims")))
	d := f.machine("d", 21)
	f.list("d")
	f.unpackDataDir(d)
	d.start()
	d.says(time.Minute, "recovery_vetoed")
	o := d.observes("the veto", func(o plan.Observation) bool { return o.Fence.Veto.By == "a" })
	wantFields(f.t, "fence.json", f.packed("fence.json"), map[string]any{"veto": o.Fence.Veto})
	f.onlyEpochOne()
}

// recoversPastVeto: the ledger says that the release's members answer claims, so no operator is
// needed. The new claim continues the release's sequence.
func (f fixture) recoversPastVeto() {
	f.recoversAlone(2)
	files, err := filepath.Glob(f.object("ledger/0000000001/claims/*"))
	must(f.t, err)
	var got []string
	for _, file := range files {
		e := parsed[cluster.ClaimEntry](f.t, f.read(strings.TrimPrefix(file, f.dir)))
		got = append(got, string(e.Kind)+" by "+e.By)
	}
	if want := []string{"claim by d", "veto by a", "claim by new", "start by new"}; !slices.Equal(got, want) {
		f.t.Errorf("the claims are %q, want %q", got, want)
	}
}

// recoversAlone starts an empty machine, whose discovery lists the release's member as terminated.
func (f fixture) recoversAlone(epoch cluster.Epoch) *host {
	h := f.machine("new", 21)
	f.writePeers(h.peersLine("running") + (&host{name: "a", addr: fixtureHosts[f.kind]}).peersLine("terminated"))
	h.start()
	f.voters(time.Minute, "new")
	f.inEpoch(epoch, "new")
	h.wantState(f.last())
	return h
}

// reportsLostWrites: the loss stays open until it is acknowledged, and the note in the
// quarantined data keeps the agent from finding it again.
func (f fixture) reportsLostWrites() {
	must(f.t, os.RemoveAll(f.object("ledger/0000000002/claims")))
	journal, err := filepath.Glob(f.object("ledger/*/journal/*"))
	must(f.t, err)
	a := f.resumes(fixtureHosts["lost"], 2)
	s := a.shows("writes_lost")
	wantFields(f.t, "losses.json", f.packed("losses.json"), map[string]any{"losses": s.Losses})
	if len(s.Losses) != 1 || s.Losses[0].FirstRevision != f.states[0].Revision+1 || s.Losses[0].LastRevision != f.states[0].Revision+lostPuts {
		f.t.Errorf("the losses are %v, want the %d revisions after %d", s.Losses, lostPuts, f.states[0].Revision)
	}
	f.does("acknowledge", a.agentFlag())
	a.observes("that its quarantined data is checked", func(o plan.Observation) bool { return !o.Fence.HoldsLoss })
	a.shows("")
	now, err := filepath.Glob(f.object("ledger/*/journal/*"))
	must(f.t, err)
	for _, file := range now {
		entry := parsed[struct{ What struct{ Loss *cluster.Loss } }](f.t, f.read(strings.TrimPrefix(file, f.dir)))
		if entry.What.Loss != nil && !slices.Contains(journal, file) {
			f.t.Errorf("the loss was found again: %v", entry.What.Loss)
		}
	}
}

// lostPuts is how many writes only the quarantined data of the fixture "lost" holds.
const lostPuts = 3

// beforeTakeover gives the agents the two stores in the roles that they had at first.
func (f *fixture) beforeTakeover() {
	f.flags = append(f.flags, "--store", "file://"+filepath.Join(f.dir, "former"), "--backup-copy", f.store)
}

func (f fixture) wantTakenOver(s control.Status) {
	f.t.Helper()
	if st := s.Stores; st == nil || st.Takeovers != 1 || !strings.Contains(st.Store, f.dir+"/store") || !strings.Contains(st.Copy, f.dir+"/former") {
		f.t.Errorf("the stores are %+v, want their roles exchanged once", st)
	}
}

// remembersTakeover: the member keeps the exchanged roles, and the former store's acknowledged loss stays closed.
func (f fixture) remembersTakeover() {
	must(f.t, os.Remove(f.object("ledger/takeover.json")))
	f.beforeTakeover()
	a := f.resumes(fixtureHosts["takeover"], 2)
	f.wantTakenOver(a.shows(""))
	rep, err := a.report()
	must(f.t, err)
	wantFields(f.t, "losses.json", f.packed("losses.json"), map[string]any{"losses": rep.Losses})
	a.observes("the epoch of the takeover", func(o plan.Observation) bool { return o.Copy.TakenAt == 1 })
}

// followsTakeover: a new machine finds the record in what its flags call the copy.
func (f fixture) followsTakeover() {
	f.beforeTakeover()
	s, err := f.recoversAlone(3).status()
	must(f.t, err)
	f.wantTakenOver(s)
}

// etcdFlags returns the command line of the host's etcd.
func (h *host) etcdFlags() []string {
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", h.etcdPID()))
	must(h.r.t, err)
	return strings.Split(string(raw), "\x00")
}

// keepsAdoptedFlags: only adopted-flags.json has the flag for this machine.
func (f fixture) keepsAdoptedFlags() {
	if got := f.resumes(fixtureHosts["adopted"], 1).etcdFlags(); !slices.Contains(got, adoptedQuota) || !slices.Contains(got, adoptedOwnFlag) {
		f.t.Errorf("etcd runs with %q, want %s and %s", got, adoptedQuota, adoptedOwnFlag)
	}
}

// inheritsAdoptedFlags: a replacement gets those of the bootstrap record.
func (f fixture) inheritsAdoptedFlags() {
	if got := f.recoversAlone(2).etcdFlags(); !slices.Contains(got, adoptedQuota) || slices.Contains(got, adoptedOwnFlag) {
		f.t.Errorf("etcd runs with %q, want %s without %s", got, adoptedQuota, adoptedOwnFlag)
	}
}
