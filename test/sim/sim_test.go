package sim

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"sort"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/testutil/tier"
)

var (
	simSchedules = flag.Int("sim.schedules", 0, "how many schedules TestSim plays (default: QUORATE_SIM_SCHEDULES, else by tier)")
	simSeed      = flag.Uint64("sim.seed", 0, "play this one schedule and print its trace")
	simFind      = flag.String("sim.find", "", "print the seeds that reach a reason with this text")
	simFrom      = flag.Uint64("sim.from", 1, "the first seed; from 1000000000 on, only schedules with wrong discovery; from 2000000000 on, only those with regions")
)

// splitEvery is how many other schedules TestSim plays for each one with wrong discovery.
const splitEvery = 8

// regionsEvery is the same for the schedules with regions.
const regionsEvery = 8

// overtakingSeeds reach an overtaken epoch, which CI's sample can miss: fewer than one schedule with
// regions in a hundred does. If they no longer do, find others with -sim.find='epoch: overtaken'.
var overtakingSeeds = []uint64{firstRegionSeed + 442, firstRegionSeed + 469}

// TestSim plays schedules of faults against real planners, and checks the
// invariants of this package's doc at every step.
func TestSim(t *testing.T) {
	if *simSeed != 0 {
		r := Run(*simSeed, os.Stdout)
		if r.Broken != "" {
			t.Fatalf("seed %d: %s", r.Seed, r.Broken)
		}
		return
	}
	var seeds []uint64
	for s := range uint64(schedules()) {
		seeds = append(seeds, *simFrom+s)
		if s%splitEvery == 0 && *simFrom < firstSplitSeed {
			seeds = append(seeds, firstSplitSeed+*simFrom+s/splitEvery)
		}
		if s%regionsEvery == 0 && *simFrom < firstSplitSeed {
			seeds = append(seeds, firstRegionSeed+*simFrom+s/regionsEvery)
		}
	}
	if *simFrom == 1 {
		seeds = append(seeds, overtakingSeeds...)
	}
	results := make(chan Result, 64)
	var wg sync.WaitGroup
	workers := runtime.GOMAXPROCS(0)
	for i := range workers {
		wg.Go(func() {
			for s := i; s < len(seeds); s += workers {
				results <- Run(seeds[s], nil)
			}
		})
	}
	go func() { wg.Wait(); close(results) }()
	report(t, results)
}

func schedules() int {
	if *simSchedules > 0 {
		return *simSchedules
	}
	if n, err := strconv.Atoi(os.Getenv("QUORATE_SIM_SCHEDULES")); err == nil && n > 0 {
		return n
	}
	return tier.Of(100, 2000, 20_000)
}

func report(t *testing.T, results <-chan Result) {
	var total Result
	reasons := map[string]int{}
	played, withRegions, broken := 0, 0, 0
	for r := range results {
		if played++; r.Seed >= firstRegionSeed {
			withRegions++
		}
		total.Rounds += r.Rounds
		total.Steps += r.Steps
		total.Acks += r.Acks
		total.Epochs += r.Epochs
		for k, v := range r.Reasons {
			if reasons[k] += v; *simFind != "" && strings.Contains(k, *simFind) {
				fmt.Printf("seed %d: %s\n", r.Seed, k)
			}
		}
		if r.Broken != "" {
			if broken++; broken <= 20 {
				t.Errorf("seed %d (%s): %s\n\tgo test ./test/sim -run TestSim -sim.seed=%d -v", r.Seed, r.Profile, r.Broken, r.Seed)
			}
		}
	}
	t.Logf("%d schedules, %d rounds, %d steps, %d acknowledged writes, %d epochs, %d broken", played, total.Rounds, total.Steps, total.Acks, total.Epochs, broken)
	var names []string
	for k := range reasons {
		names = append(names, k)
	}
	sort.Slice(names, func(i, j int) bool { return reasons[names[i]] > reasons[names[j]] })
	for _, k := range names {
		t.Logf("%9d  %s", reasons[k], k)
	}
	if played >= 1000 && *simFrom < firstRegionSeed {
		covered(t, reasons)
	}
	if withRegions >= 200 {
		regionsCovered(t, reasons)
	}
}

// covered fails if the schedules never came to what they are there to prove.
func covered(t *testing.T, reasons map[string]int) {
	for _, want := range []string{
		"found: bootstrap_new",
		"found: proposal_complete",
		"found: start_initial_member",
		"found: restore_backup",
		"found: restore_staged",
		"start: data_usable",
		"join: join_start",
		"adopt: adopt_cluster",
		"adopt: adopt_data",
		"fence: epoch_superseded",
		"rejoin: member_removed",
		"recover: recover_from_survivor",
		"recover: restore_from_disk",
		"recover: all_disks_lost",
		"recover: an agent that has just started founds the next epoch",
		"recover: terminated instances shorten the wait",
		"recover: deleted volumes shorten the wait",
		"refuse: nothing_to_restore",
		"refuse: recovery_disabled",
		"wait: member_may_be_newer",
		"wait: quorum_may_return",
		"wait: peer_unresponsive",
		"wait: standby_spare",
		"keep: add_learner",
		"keep: replace_dead_voter",
		"keep: promote_learner",
		"keep: learner_disk_lost",
		"keep: voter_disk_lost",
		"keep: voter_damaged",
		"rejoin: damaged_writes_safe",
		"rejoin: damaged_given_up",
		"keep: voter_machine_gone",
		"keep: voter_leaving",
		"a drain begins: voter_leaving",
		"drain: drain_self",
		"keep: member_moved",
		"keep: voter_surplus",
		"keep: backup_due",
		"keep: maintenance_paused",
		"keep: steady_state",
		"turn: restart_now",
		"turn: restart_transfer",
		"turn: restart_queued",
		"roll: roll_done",
		"roll: upgrade_backup",
		"roll: upgrade_step",
		"roll: downgrade_enable",
		"roll: roll_back",
		"roll: roll_member_failed",
		"roll: roll_epoch_ended",
		"operator: recover",
		"ledger: a lost charter is written again",
		"wait: claim_pending",
		"refuse: recovery_vetoed",
		"refuse: log_still_shipping",
		"refuse: claim_unanswerable",
		"refuse: loss_unacknowledged",
		"wait: later_epoch_ledger_unread",
		"claims: veto by a quorum",
		"claims: veto by a member without quorum",
		"claims: a reader completes a start",
		"fence: etcd is stopped off the main loop",
		"fence: told by an agent, without the store",
		"a quorum is superseded: none of its agents reaches the store",
		"a quorum is superseded: an operator overrides its veto",
		"a superseded quorum acknowledges a write",
		"loss: acknowledged writes are reported",
		"operator: acknowledge",
	} {
		if reasons[want] == 0 {
			t.Errorf("no schedule came to %q", want)
		}
	}
}
