//go:build integration

package plan

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/tier"
)

// The mutants: for each guard of this package (an if, a case without a tag, an
// operand of && or ||) the package in which that guard is forced to false or to
// true. All of them live behind a switch in one test binary, built once from an
// overlay; each is asked alone every sentence of the specification, and then a
// sample of the enumeration. A guard whose mutant nothing notices is either
// untested or not needed: TestMutants fails on it.
//
// The sweep tries every mutant. CI tries those of one fixed function, which keeps the harness working.

// alwaysMutated is the function whose mutants CI tries on every commit.
const alwaysMutated = "takeTurn"

// notMutated are the files whose guards decide nothing, or have tests of their own: which
// version runs, and the path of an upgrade, have TestRuns, TestUpgradePath and TestStartAs.
// The wait for clients has TestAbsence, and the text of steps TestDecisionText.
// The kinds of step have TestIrreversible, and the preview of a roll has the agent's tests of roll orders.
// What steps carry has TestStepData and TestChooseEtcd.
var notMutated = []string{"retain.go", "json.go", "code.go", "decision.go", "doc.go", "versions.go", "path.go", "startas.go", "reconnect.go", "steptext.go", "stepkinds.go", "preview.go",
	"steps.go", "stepdata.go", "choice.go", "expected.go"}

// mutantOn is the guard that is forced, mutantForce what to: the overlay has
// every guard of the package ask mut.
var (
	mutantOn    = -1
	mutantForce bool
)

//lint:ignore U1000 the overlay's guards call it
func mut(k int, guard bool) bool {
	if mutantOn == k {
		return mutantForce
	}
	if outcomesSeen != nil {
		outcomesSeen[guardOutcome{k, guard}] = true
	}
	return guard
}

var mutantsOnly = flag.String("mutants", "", "try only the mutants whose names match this regular expression")

var mutantsSince = flag.String("mutants.since", "", "also try the functions that differ from this commit")

var mutantsLimit = flag.Duration("mutants.limit", 0, "start no further mutant after this much CPU time; 0: no limit")

var mutantList = flag.String("within", "", "run the mutants of this list: the binary is the overlay's")

// site is a guard in the source.
type site struct {
	from, to int // byte offsets
	name     string
	force    []bool
	in       function
}

// function is the declaration that contains a guard.
type function struct {
	file, name  string
	first, last int // lines
}

type mutant struct {
	K     int
	Force bool
	Name  string
	in    function
}

func TestMutants(t *testing.T) {
	if *mutantList != "" {
		runWithin(t, *mutantList)
		return
	}
	dir := t.TempDir()
	every := overlay(t, dir)
	mutants, limit := chooseMutants(t, every)
	list, bin := filepath.Join(dir, "mutants.json"), filepath.Join(dir, "plan.test")
	writeJSON(t, list, mutants)
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-tags", "integration", "-o", bin, "-overlay", filepath.Join(dir, "overlay.json"), ".").CombinedOutput(); err != nil {
		t.Fatalf("building the mutants: %v\n%s", err, out)
	}
	out, err := exec.Command(bin, "-test.run=^TestMutants$", "-within="+list, "-mutants.limit="+limit.String()).CombinedOutput()
	if err != nil {
		t.Fatalf("running the mutants: %v\n%s", err, out)
	}
	killed, excused := 0, 0
	for line := range strings.Lines(string(out)) {
		switch result, name, _ := strings.Cut(strings.TrimSpace(line), ": "); {
		case result == "killed" && equivalent[name] != "":
			t.Errorf("is killed, and still excused: %s", name)
		case result == "killed":
			killed++
		case result == "survives" && equivalent[name] == "":
			t.Errorf("survives: %s", name)
		case result == "survives":
			excused++
		}
	}
	for name := range equivalent {
		if !slices.ContainsFunc(every, func(m mutant) bool { return m.Name == name }) {
			t.Errorf("is gone, and still excused: %s", name)
		}
	}
	if tried := killed + excused; !t.Failed() && (tried == 0 || limit == 0 && tried != len(mutants)) {
		t.Errorf("tried %d of %d mutants:\n%s", tried, len(mutants), out)
	}
	fmt.Printf("plan: of %d chosen mutants, %d are killed and %d are equivalent\n", len(mutants), killed, excused)
}

// chooseMutants returns the mutants to try, and the time limit for them.
func chooseMutants(t *testing.T, every []mutant) ([]mutant, time.Duration) {
	where := func(keep func(mutant) bool) []mutant {
		return slices.DeleteFunc(slices.Clone(every), func(m mutant) bool { return !keep(m) })
	}
	if *mutantsOnly != "" || tier.Long {
		only := regexp.MustCompile(*mutantsOnly)
		return where(func(m mutant) bool { return only.MatchString(m.Name) }), *mutantsLimit
	}
	fixed := where(func(m mutant) bool { return m.in.name == alwaysMutated })
	if len(fixed) == 0 {
		t.Fatalf("%s has no mutants: name another function in alwaysMutated", alwaysMutated)
	}
	if *mutantsSince == "" {
		return fixed, *mutantsLimit
	}
	lines := changedLines(t, *mutantsSince)
	changed := where(func(m mutant) bool {
		return m.in.name != alwaysMutated && slices.ContainsFunc(lines[m.in.file], func(n int) bool { return m.in.first <= n && n <= m.in.last })
	})
	return append(fixed, changed...), *mutantsLimit
}

// changedLines lists, by file, the lines of this package that differ from a commit.
// A deletion counts as a change of the line before it.
func changedLines(t *testing.T, commit string) map[string][]int {
	out, err := exec.Command("git", "diff", "--unified=0", "--relative", "--no-prefix", "--no-color", "--no-ext-diff", commit, "--", ".").CombinedOutput()
	if err != nil {
		t.Fatalf("comparing with %s (in a shallow clone, run git fetch --unshallow): %v\n%s", commit, err, out)
	}
	lines, file := map[string][]int{}, ""
	for _, m := range regexp.MustCompile(`(?m)^\+\+\+ (\S+)|^@@ \S+ \+(\d+),?(\d*) @@`).FindAllStringSubmatch(string(out), -1) {
		if m[1] != "" {
			file = m[1]
			continue
		}
		first, _ := strconv.Atoi(m[2]) // the pattern admits only digits
		count, _ := strconv.Atoi(m[3]) // empty for one line
		for n := range max(count, 1) {
			lines[file] = append(lines[file], first+n)
		}
	}
	return lines
}

// runWithin prints for each mutant whether a test notices it.
func runWithin(t *testing.T, list string) {
	var mutants []mutant
	b, err := os.ReadFile(list)
	if err == nil {
		err = json.Unmarshal(b, &mutants)
	}
	if err != nil {
		t.Fatal(err)
	}
	reaching := checksByOutcome(t, mutantChecks())
	for _, m := range mutants {
		if *mutantsLimit > 0 && cpuTime(t) > *mutantsLimit {
			return
		}
		mutantOn, mutantForce = m.K, m.Force
		noticed := slices.ContainsFunc(reaching[guardOutcome{m.K, !m.Force}], notices)
		mutantOn = -1
		if noticed {
			fmt.Println("killed: " + m.Name)
		} else {
			fmt.Println("survives: " + m.Name)
		}
	}
}

// cpuTime is what this process has used. Unlike elapsed time, it lets a busy machine try
// as many mutants as an idle one.
func cpuTime(t *testing.T) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		t.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func specification() []table {
	var out []table
	for _, rows := range []map[string]row{foundRows(), consentRows(), joinRows(), resumeRows(), serveRows(), recoverFromASurvivorRows(),
		recoverFromABackupRows(), nobodyLeftRows(), storedRows(), declareRows(), removeRows(), admitRows(), admitVersionsRows(), strictRows(), learnerRows(), backUpRows(), adoptedRows(), adoptedSizeRows(), guardRows(), localRows(), turnRows(), rollRows(), rollTurnRows(), rollBackRows(),
		neverRows(), removedRows(), holdRows(), holdOwnRows(), departRows(), condemnRows(), announceRows(), corruptRows(), slowRows(), leadRows(), electRows(), silenceRows(), spaceRows(), drainRows(), windUpRows(), impairedRows(),
		damageRows(), revertRows(), rewindRows(), placementRows(), listedJoinerRows(), renewalRows()} {
		out = append(out, table{rows, askDecide})
	}
	out = slices.Concat(out, recordTables(), copyTables(), departureTables(), revertedTables(), strangerTables(), backupOnlyTables(), movedDiskTables(), restoreSpaceTables(), epochEtcdTables(), identityTables(), sightTables(), signerTables(), conversionTables(), protectionTables(), siteTables())
	out = append(out, table{sizeRows(), askSize}, table{recordedSizeRows(), askRecordedSize})
	out = append(out, table{fatalRows(), askSeed}, table{gateRows(), askCode}, table{vetoerRows(), askVetoers}, table{gateDetailRows(), askDetail}, table{wantedRows(), askWanted}, table{vetoRows(), askVeto},
		table{fenceFactRows(), askFenceFacts}, table{formerRows(), askFormer}, table{reportRows(), askReport}, table{continuesRows(), askContinues},
		table{recoveryObstacleRows(), askRecoveryObstacle}, table{stopWaitRows(), StopWaitsFor}, table{unreachingRows(), askUnreaching},
		table{spareDutyRows(), askSpareDuty}, table{hintRows(), askDetail}, table{ledgerApartRows(), askCode}, table{enableAuthRows(), askStepNames})
	out = append(out, table{outdoneRows(), askOutdone}, table{stuckRows(), askUnready}, table{authReadinessRows(), askUnready})
	out = slices.Concat(out, deadlockTables(), otherDataTables(), marginTables(), blockingTables(), agreementTables(), paceTables())
	out = append(out, table{doomRows(), askDoom}, table{goersRows(), askGone}, table{defragRows(), askDefrag}, table{ailmentRows(), askAilments}, table{listenRows(), askListen}, table{tornRows(), Torn}, table{partingRows(), askParting}, table{backupByRows(), BackupBy}, table{rollStaleRows(), askStale})
	return append(out, table{claimRows(), askClaim}, table{shutdownRows(), askShutdown}, table{explainRows(), askExplain}, table{stepsRows(), askSteps}, table{stakesRows(), askStakes}, table{rememberRows(), askRemember}, table{unheardRows(), askUnheard}, table{outrunRows(), askOutrun}, table{seeksRows(), askSeeks}, table{bereftRows(), askBereft},
		table{successorRows(), askSuccessor}, table{misplacedRows(), askMisplaced}, table{nextPlacementRows(), askNextPlacement}, table{quorumEndedRows(), askEarly}, table{watchesLogRows(), askWatches},
		table{obstacleRows(), RewindObstacle}, table{guardClaimRows(), askClaim}, table{guardExplainRows(), askExplain}, table{guardShutdownRows(), askShutdown})
}

func writeJSON(t *testing.T, name string, v any) {
	t.Helper()
	b, err := json.Marshal(v)
	if err == nil {
		err = os.WriteFile(name, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// overlay writes the mutated sources and what tells the compiler of them.
func overlay(t *testing.T, dir string) []mutant {
	t.Helper()
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	var all []mutant
	k, times := 0, map[string]int{}
	replace := map[string]string{}
	write := func(name string, src []byte) {
		to := filepath.Join(dir, name)
		if err := os.WriteFile(to, src, 0o600); err != nil {
			t.Fatal(err)
		}
		replace[filepath.Join(here, name)] = to
	}
	for _, f := range files {
		if strings.HasSuffix(f, "_test.go") || slices.Contains(notMutated, f) {
			continue
		}
		src, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		sites := guards(t, f, src)
		write(f, rewrite(src, sites, k))
		for _, s := range sites {
			if times[s.name]++; times[s.name] > 1 { // an excuse is for one guard only
				s.name += fmt.Sprintf(" (%d)", times[s.name])
			}
			for _, force := range s.force {
				all = append(all, mutant{k, force, fmt.Sprintf("%s is %v", s.name, force), s.in})
			}
			k++
		}
	}
	writeJSON(t, filepath.Join(dir, "overlay.json"), map[string]any{"Replace": replace})
	return all
}

// guards finds the guards of a file, outer ones before inner ones.
func guards(t *testing.T, file string, src []byte) []site {
	t.Helper()
	fset := token.NewFileSet()
	tree, err := parser.ParseFile(fset, file, src, 0)
	if err != nil {
		t.Fatal(err)
	}
	var sites []site
	for _, d := range tree.Decls {
		fn, ok := d.(*ast.FuncDecl)
		if !ok {
			continue
		}
		in := function{file, fn.Name.Name, fset.Position(fn.Pos()).Line, fset.Position(fn.End()).Line}
		add := func(e ast.Expr, force ...bool) {
			from, to := fset.Position(e.Pos()).Offset, fset.Position(e.End()).Offset
			text := strings.Join(strings.Fields(string(src[from:to])), " ")
			sites = append(sites, site{from, to, fn.Name.Name + ": " + text, force, in})
		}
		ast.Inspect(fn, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.IfStmt:
				add(n.Cond, false, true)
			case *ast.SwitchStmt:
				if n.Tag != nil {
					break
				}
				for _, c := range n.Body.List {
					for _, e := range c.(*ast.CaseClause).List {
						add(e, false, true)
					}
				}
			case *ast.BinaryExpr:
				for _, e := range []ast.Expr{n.X, n.Y} {
					if inner, ok := e.(*ast.BinaryExpr); ok && inner.Op == n.Op || n.Op != token.LAND && n.Op != token.LOR {
						continue
					}
					add(e, n.Op == token.LAND) // as if it were not there
				}
			}
			return true
		})
	}
	return sites
}

// rewrite wraps each guard, numbered from k.
func rewrite(src []byte, sites []site, k int) []byte {
	open, shut := map[int]string{}, map[int]string{}
	for i, s := range sites {
		open[s.from] += fmt.Sprintf("mut(%d, ", k+i)
		shut[s.to] += ")"
	}
	var out strings.Builder
	for i, b := range src {
		out.WriteString(shut[i] + open[i])
		out.WriteByte(b)
	}
	return []byte(out.String())
}

// equivalent are the mutants that no test can kill, and why. The second guard of
// the same words in functions of one name is numbered 2.
var equivalent = map[string]string{
	"lastMembers: o.table == nil is true":                                "the cache only saves time",
	"lastMembers: *o.table == nil is true":                               "likewise",
	"Expire: len(in.Unread) == 0 is false":                               "the second pass would give the same result",
	"inWindow: in.Floor.Key != \"\" is true":                             "no snapshot sorts before the zero one",
	"obstacle: len(survivors) > 0 is true":                               "a survivor is awaited only if there is one; the guard protects MaxFunc",
	"LostStamp: led is true":                                             "without a leader the report is zero, and has no stamp",
	"census: m.vote == isRemoved is false":                               "a removed member holds data or is given up, and has no vote",
	"copyObstacle: !c.Configured is false":                               "the zero copy is no obstacle",
	"astray: o.Disk.Epoch() < o.epoch() is false":                        "such a disk holds no member of the table; the guard saves building it",
	"astray: o.Disk.State != cluster.DiskData is false":                  "likewise",
	"standingVeto: f.Veto.Kind != \"\" is true":                          "the zero entry binds nobody",
	"overtakesLedger: o.Ledger.Charter.Known() is true":                  "ownOrder says the same",
	"Foreign: c.Epoch == 0 is false":                                     "the zero record has no identity, and is nobody's rival",
	"answers: o.answered != nil is false":                                "the cache only saves time",
	"wouldRecover: o.Etcd.Value().HasQuorum() is false":                  "quorumLives says the same, at more cost",
	"onReportClock: s.Why != \"\" is false":                              "it matters only after the clock is set: see the agent's TestStoodThroughAClockSet",
	"withAilments: a.Kind == ailsSlow is false":                          "it changes only the topic: see TestTopic",
	"withAilments: a.Kind == ailsBadLink is false":                       "likewise",
	"withAilments: a.Kind == ailsSlow || a.Kind == ailsBadLink is false": "likewise",
	"withAilments: a.Kind == ailsSlow || a.Kind == ailsBadLink is true":  "likewise",
	"integrity: accused (2) is true":                                     "one that is not accused and was not compared makes it unchecked, which accuses nobody",
	"integrity: len(c.Rounds) == 0 is false":                             "a comparison without rounds has compared nobody",
	"behind: !ok is false":                                               "no report is the zero report, which is not healthy",
	"versionFacts: ok is true":                                           "no report is the zero report, which tells nothing",
	"hearers: name != \"\" is true":                                      "no agent is without a name",
	"holdsUp: o.Process.Stale.Roll > 0 (2) is true":                      "no roll has the number 0",
	"consent: grant.Known() is true":                                     "the nonce of no grant is empty, and no proposal's is",
	"isFounder: ok is true":                                              "the zero founder's URL is empty, and ours is not",
	"keep: ok (6) is true":                                               "a rule that has nothing to say says the zero decision",
	"mayStartAsFounder: o.Disk.State != cluster.DiskEmpty is false":      "every caller has an empty disk; it stays because a founding must never depend on that",
	"nextSeed: b.Known() (4) is true":                                    "only founders of a backup's charter say SeedFailed",
	"turnSick: found is true":                                            "without a keeper its cluster id is 0",
	"resume: found is true":                                              "without a keeper its cluster id is 0",
	"attend: found (2) is true":                                          "without a keeper its cluster id is 0",
	"attend: o.Disk.State == cluster.DiskData (2) is true":               "an etcd that runs on a directory elsewhere is foreign",
	"stalled: ok is true":                                                "no report is the zero report, in which nothing runs",
	"succeed: c.Seed.Kind == cluster.SeedSurvivor is true":               "only a survivor's seed names a survivor",
	"withdrawn: ok is true":                                              "the zero founder's URL is nobody's",
}
