package app

import (
	"context"
	"errors"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/slice"
)

// effect is what a failed start-up check does to the member.
type effect int

const (
	exits     effect = iota // `quorate run` refuses to start
	staysDown               // the agent runs, but cannot start etcd
	impairs                 // etcd serves, but backups, repairs or a later start fail
	awaits                  // other settings would not end it, or it is the running agent's, whose settings may differ
)

// startCheck is one thing that must hold for a member to start and serve.
type startCheck struct {
	name   string
	effect effect
	// adopted says that the agent repeats the check while an etcd that it did not start runs.
	// Status has other ways to show the remaining faults.
	adopted bool
	fault   func(*start, context.Context) error
}

// The checks that have rows of their own in `quorate doctor`.
const (
	checkPorts   = hosts.CheckPorts
	checkFiles   = "files"
	checkVersion = "etcd version"
	checkStore   = "store"
	checkCopy    = "backup-copy"
	checkBackups = "backups"
)

// startChecks is the one list of start-up checks, causes before their consequences. Wire has
// validated the configuration before. `quorate run` makes those that exit, and waits out the others.
// `quorate doctor` and `quorate ssh deploy` make all. An adopted member's agent shows its own in status.
var startChecks = []startCheck{
	{"TLS settings", exits, false, (*start).lowersTLS},
	{"peer TLS", exits, true, (*start).cutOff},
	{"TLS conversion", exits, true, (*start).cannotConvert},
	{checkPorts, exits, false, (*start).portsTaken},
	{"certificate", exits, false, (*start).unheard},
	{checkFiles, staysDown, true, (*start).filesUnusable},
	{"data", staysDown, false, (*start).dataUnusable},
	{"etcd-data-dir", impairs, true, (*start).dataElsewhere},
	{"running etcd", staysDown, false, (*start).adoptedUnreachable},
	{checkVersion, staysDown, true, (*start).noVersion},
	{"etcd flags", staysDown, true, (*start).flagsFail},
	{"login", impairs, false, (*start).loginFails},
	{"peers", impairs, false, (*start).discoveryFails},
	{checkStore, impairs, false, (*start).storeFails},
	{checkCopy, impairs, false, (*start).copyFails},
	{checkBackups, impairs, false, (*start).backupsUnreadable},
	{"ledger", impairs, false, (*start).ledgerUnreadable},
	{"decision", staysDown, false, (*start).misconfigured},
	{hosts.CheckOperator, awaits, false, (*start).awaitsOperator},
	{"running agent", awaits, false, (*start).agentFails},
}

// start is one pass over the checks. It keeps what several of them need.
type start struct {
	*Wiring
	own cluster.Report // of the agent that runs for this node already; zero: none does
	// look returns what an agent with these settings sees and decides. It is nil before `quorate run`.
	look func() (control.Explanation, error)
	// inAgent says that the checks run in the agent, which has already kept what it can of an adopted etcd.
	inAgent bool

	next          *nextEtcd
	store, second *doctor.Store
	tried         *flagsTrial
}

// nextEtcd is the etcd that would start, or why none would. Both are zero if that cannot be told.
type nextEtcd struct {
	etcd.Candidate
	err error
}

// finding is a check that has failed.
type finding struct {
	startCheck
	err error
}

// check makes the chosen checks in order.
func (s *start) check(ctx context.Context, chosen func(startCheck) bool) (found []finding) {
	for _, c := range startChecks {
		// A member that TLS cuts off would take its own etcd's ports for another program's.
		if !chosen(c) || c.name == checkPorts && len(found) > 0 {
			continue
		}
		if err := c.fault(s, ctx); err != nil {
			found = append(found, finding{c, err})
		}
	}
	return found
}

func everyCheck(startCheck) bool { return true }

func errorsOf(found []finding) []error {
	return slice.Map(found, func(f finding) error { return f.err })
}

// take removes the named check from found, and returns its error.
func take(found *[]finding, name string) (err error) {
	if i := slices.IndexFunc(*found, func(f finding) bool { return f.name == name }); i >= 0 {
		err = (*found)[i].err
		*found = slices.Delete(*found, i, i+1)
	}
	return err
}

// refusal is why `quorate run` does not start.
func (w *Wiring) refusal(ctx context.Context) error {
	return errors.Join(errorsOf((&start{Wiring: w}).check(ctx, func(c startCheck) bool { return c.effect == exits }))...)
}
