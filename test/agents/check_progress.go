package agents

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// This file is rule 7: beside faults that never end, the cluster gets its work done if enough good
// machines are left. Otherwise status names the cause and a step.

const (
	// progressLimit allows for several machines that each use up --learner-patience, and for a rolling restart.
	progressLimit = 10 * time.Minute
	// blameLimit is how long status may take to name the cause for blameLasts. A second without it cancels
	// four with it: an etcd that keeps exiting looks like one that starts, for a moment.
	blameLimit, blameLasts = 5 * time.Minute, 90 * time.Second
)

func (t *trial) checkProgress() {
	began := time.Now()
	if t.hasEnoughGoodMachines() {
		if !t.until(progressLimit, func() bool { t.repeatFailedRoll(); return t.undone(began) == "" }) {
			t.failProgress("enough good machines are left, but " + t.undone(began))
		}
		return
	}
	var named time.Duration
	var fault string
	for ; named < blameLasts && t.undone(began) != ""; t.pass(time.Second) {
		if why := t.unnamed(); why == "" {
			named += time.Second
		} else {
			named, fault = max(0, named-4*time.Second), why
		}
		if lasted(began, blameLimit) {
			t.failProgress(t.undone(began) + ", and " + fault)
		}
	}
}

// repeatFailedRoll is the operator's step once the member that could not start has been replaced. A
// rolling restart must not go on past such a member by itself.
func (t *trial) repeatFailedRoll() {
	s := t.status()
	failed := s.Roll != nil && s.Roll.State == cluster.RollFailed && s.Healthy == t.group.size
	if failed && slices.Contains(slices.Collect(maps.Values(t.defects)), fullDisk) {
		t.startRoll()
	}
}

func (t *trial) failProgress(why string) {
	s, doing := t.status(), t.describe()
	t.with(func() {
		t.fail(noProgress, "%s (%s)\nstatus: [%s] %s\nnext: %s", why, doing, s.Code, s.Reason, nextStep(s))
	})
	panic(ended{})
}

// hasEnoughGoodMachines counts a slow process as good, because a restart cures it.
func (t *trial) hasEnoughGoodMachines() bool {
	good := slices.DeleteFunc(t.machinesOf(t.group), func(m *machine) bool {
		return t.defects[m] != "" && t.defects[m] != slowProcess
	})
	return len(good) >= t.group.size && !t.noBackups
}

// status is that of a voter, and of one without a defect if there is any.
func (t *trial) status() (s control.Status) {
	voters := t.voters()
	good := slices.DeleteFunc(slices.Clone(voters), func(m *machine) bool { return t.defects[m] != "" })
	for _, m := range slices.Concat(good, voters, t.machinesOf(t.group)) {
		if s, answers := m.status(); answers {
			return s
		}
	}
	return s
}

// isAtRest reports that the cluster is healthy and has nothing to do. It acknowledges lost writes.
func (t *trial) isAtRest() bool {
	s := t.status()
	if voters := t.voters(); s.Code == "writes_lost" && len(voters) > 0 {
		_ = t.acknowledge(voters[0]) // it is in the trace
		t.pass(5 * time.Second)
	}
	return s.State == control.Healthy && s.Lock == nil && (s.Roll == nil || !s.Roll.Open()) && len(t.voters()) == t.group.size
}

// undone returns the work that the cluster has not done since then, or "".
func (t *trial) undone(since time.Time) string {
	s, voters := t.status(), t.voters()
	switch {
	case len(voters) != t.group.size || s.Voters != t.group.size:
		return fmt.Sprintf("%d of %d voters serve, and the size is %d", len(voters), s.Voters, t.group.size)
	case t.rolls && !slices.ContainsFunc(voters, (*machine).knowsRollDone):
		return "the rolling restart is not done"
	case t.group.store != nil && (s.Backup == nil || !s.Backup.At.After(since.Add(snapshotEvery/2))):
		return "no snapshot is taken"
	case t.group.store != nil && !t.storesWrites():
		return "writes do not reach the store"
	}
	return ""
}

// knowsRollDone also accepts a rolling restart that a recovery has ended.
func (m *machine) knowsRollDone() bool {
	a := m.agent()
	return a != nil && (a.NewestRoll().State == cluster.RollDone || a.NewestRoll().Epoch < a.Status().Epoch)
}

func (t *trial) storesWrites() bool {
	return locked(t.world, func() bool {
		i := slices.IndexFunc(t.writes, func(x write) bool { return time.Since(x.acked) < 10*time.Second })
		return i >= 0 && slices.ContainsFunc(t.group.stores(), func(b *bucket) bool { return b.has(t.writes[i].key) })
	})
}

// causes has what status must say of each defect.
var causes = map[defect]*regexp.Regexp{
	slowFsyncs:   regexp.MustCompile(`slow`),
	slowProcess:  regexp.MustCompile(`slow`),
	slowMachine:  regexp.MustCompile(`slow`),
	deadSpare:    regexp.MustCompile(`Bring back`),
	fullDisk:     regexp.MustCompile(`no space left`),
	storeRefuses: regexp.MustCompile(`store`),
}

var (
	asksForMachine = regexp.MustCompile(`Start an agent on another machine|replace it with a new one`)
	onlyWaits      = regexp.MustCompile(`wait for it|wait;|Follow the rolling|Allow a few seconds|is restarting`)
)

// unnamed says how status fails the operator, or returns "". It goes by the first line and the next step.
func (t *trial) unnamed() string {
	s := t.status()
	step := nextStep(s)
	text := s.Reason + " " + step
	blames := func(m *machine) bool {
		return t.defects[m] != "" && strings.Contains(text, m.name) && causes[t.defects[m]].MatchString(text)
	}
	lacksMachine := len(t.machinesOf(t.group)) < t.group.size || slices.ContainsFunc(t.machinesOf(t.group), func(m *machine) bool { return t.defects[m] == deadSpare })
	switch {
	case s.State == control.Healthy:
		return "status is healthy"
	case t.noBackups && strings.Contains(step, "store"):
	case slices.ContainsFunc(t.machinesOf(t.group), blames):
	case lacksMachine && asksForMachine.MatchString(step):
	default:
		return "status does not name the cause"
	}
	if onlyWaits.MatchString(step) {
		return "status says to wait"
	}
	return ""
}
