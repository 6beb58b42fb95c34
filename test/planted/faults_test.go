package planted

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/suite"
)

const root = "../.."

// fault is one mistake in the agent, and the scene of test/agents that must catch it.
type fault struct {
	name string
	// The code is inserted into the file, after the only occurrence of a text. In the code,
	// PLANTED is true while this fault is chosen, and plantedOS is package os.
	file, after, code string
	scene             string
	finding           string // what the failed scene must say
}

var faults = []fault{{
	name: "data is deleted in place of quarantined",
	file: "internal/agent/supervisor/disk.go", after: "etcd.SetAside(sv.DataDir, sv.Etcd.DataDir, s.Label, s.At)",
	code:  "; if PLANTED { plantedOS.RemoveAll(to) }",
	scene: "TestRules/a quorum without the store is given up", finding: "no fault has destroyed it",
}, {
	name: "lost writes are not reported",
	file: "internal/agent/losses/measure.go", after: "if kept.Whole", code: " || PLANTED",
	scene: "TestRules/a quorum without the store is given up", finding: "neither served nor reported",
}, {
	name: "lost writes are not uploaded",
	file: "internal/agent/losses/upload.go", after: "RunUploads(ctx context.Context) {", code: " if PLANTED { return }",
	scene: "TestRules/a quorum without the store is given up", finding: "rule 5",
}, {
	name: "a member serves on beside a voter that has recovered",
	file: "internal/agent/fence/stop.go", after: "plan.VoterServesSuccessor(o, r, calledAt)", code: " && !PLANTED",
	scene: "TestIdentity/the store is lost with two members, and they return", finding: "rule 1",
}, {
	name: "former members are not told of the new epoch",
	file: "internal/agent/gossip/former.go", after: "TellFormer(ctx context.Context) {", code: " if PLANTED { return }",
	scene: "TestRules/told by an agent of the epoch after next", finding: "rule 1",
}, {
	name: "nobody vetoes",
	file: "internal/agent/fence/veto.go", after: "if !objects", code: " || PLANTED",
	scene: "TestRules/second group beside an idle cluster", finding: "rule 3",
}, {
	name: "a failed veto is not tried again",
	file: "internal/agent/fence/veto.go", after: "won, err := f.append(ctx, veto)", code: "; if PLANTED && err != nil { <-ctx.Done() }",
	scene: "TestVetoIsRetried", finding: "rule 3",
}, {
	name: "checkPermit is skipped",
	file: "internal/agent/permit.go", after: "if p == nil", code: " || PLANTED",
	scene: "TestLastChecks/the log has grown", finding: "to hold write-",
}, {
	name: "the log stops shipping after the first epoch",
	file: "internal/agent/backups/ship.go", after: "case o.Disk.Epoch() != c.Value().Epoch", code: ", PLANTED && c.Value().Epoch > 1",
	scene: "TestFormerStoreReturnsLate",
}, {
	name: "a mistyped data directory is taken for a lost disk",
	file: "internal/agent/volume/volume.go", after: "case differ(was.Path, now.Path)", code: " && !PLANTED",
	scene: "TestWrongDirectory/--data-dir is mistyped on all", finding: "rule 2",
}, {
	name: "copied files start beside the original",
	file: "internal/agent/volume/volume.go", after: "d.Copied = differ(w.saved.FileID, w.found.FileID)", code: " && !PLANTED",
	scene: "TestEpochs/files of an idle cluster are restored elsewhere", finding: "decides recovery_vetoed",
}}

// chosenFault is the variable that names the one fault that takes effect, so that one build serves all.
const chosenFault = "QUORATE_PLANTED_FAULT"

// plantedSources returns the files with every fault in them, by path.
func plantedSources(t *testing.T) map[string]string {
	sources := map[string]string{}
	for _, f := range faults {
		if sources[f.file] == "" {
			original, err := os.ReadFile(filepath.Join(root, f.file))
			if err != nil {
				t.Fatal(err)
			}
			sources[f.file] = strings.Replace(string(original), "\nimport ", "\nimport plantedOS \"os\"; import ", 1)
		}
		if n := strings.Count(sources[f.file], f.after); n != 1 {
			t.Fatalf("%s has %q %d times, want once: plant the fault %q anew, and run `make planted`", f.file, f.after, n, f.name)
		}
		code := strings.ReplaceAll(f.code, "PLANTED", fmt.Sprintf("(plantedOS.Getenv(%q) == %q)", chosenFault, f.name))
		sources[f.file] = strings.Replace(sources[f.file], f.after, f.after+code, 1)
	}
	return sources
}

// TestFaultsStillApply fails when the code has moved, or a test that catches a fault has left the gate.
func TestFaultsStillApply(t *testing.T) {
	plantedSources(t)
	tests, err := suite.Tests(root)
	if err != nil {
		t.Fatal(err)
	}
	rules, err := suite.ReadRules(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range faults {
		name, _, _ := strings.Cut(f.scene, "/")
		if !slices.ContainsFunc(tests, func(test suite.Test) bool { return test.String() == "test/agents."+name && rules.InGate(test) }) {
			t.Errorf("the gate does not run %s, which catches the fault %q", name, f.name)
		}
	}
}
