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
	simFrom      = flag.Uint64("sim.from", 1, "the first seed")
)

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
	n := schedules()
	results := make(chan Result, 64)
	var wg sync.WaitGroup
	workers := runtime.GOMAXPROCS(0)
	for i := range workers {
		wg.Go(func() {
			for s := i; s < n; s += workers {
				results <- Run(*simFrom+uint64(s), nil)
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
	return tier.Of(50, 500, 20_000)
}

func report(t *testing.T, results <-chan Result) {
	var total Result
	reasons := map[string]int{}
	played, broken := 0, 0
	for r := range results {
		played++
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
	if played >= 500 {
		covered(t, reasons, commonReasons)
	}
	if played >= 2000 {
		covered(t, reasons, rareReasons)
	}
}

// covered fails if the schedules never came to what they are there to prove.
func covered(t *testing.T, reasons map[string]int, wanted []string) {
	for _, want := range wanted {
		if reasons[want] == 0 {
			t.Errorf("no schedule came to %q", want)
		}
	}
}

var commonReasons = []string{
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
	"drain: drain_self",
	"keep: member_moved",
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
	"roll: roll_epoch_ended",
	"operator: recover",
	"ledger: a lost charter is written again",
	"wait: claim_pending",
}

// rareReasons are those that CI's sample can miss by chance.
var rareReasons = []string{
	"recover: terminated instances shorten the wait",
	"recover: deleted volumes shorten the wait",
	"keep: voter_leaving",
	"a drain begins: voter_leaving",
	"keep: voter_surplus",
	"roll: roll_back",
	"roll: roll_member_failed",
}
