//go:build integration

package planted

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

// TestPlanted requires that each scene passes without its fault, and fails with it for the right reason.
func TestPlanted(t *testing.T) {
	scenes := buildScenes(t)
	var caught atomic.Int32
	t.Cleanup(func() { t.Logf("the gate's tests catch %d of %d planted faults", caught.Load(), len(faults)) })
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			if out, err := play(scenes, f.scene, ""); err != nil || !strings.Contains(out, "--- PASS: "+strings.ReplaceAll(f.scene, " ", "_")+" ") {
				t.Fatalf("%s does not pass without the fault: %v\n%s", f.scene, err, out)
			}
			out, err := play(scenes, f.scene, f.name)
			found := regexp.MustCompile(`_test\.go:\d+: (.*` + regexp.QuoteMeta(f.finding) + `.*)`).FindStringSubmatch(out)
			if err == nil || found == nil {
				t.Fatalf("%s does not fail with %q:\n%s", f.scene, f.finding, out)
			}
			caught.Add(1)
			t.Logf("caught by %s: %s", f.scene, found[1])
		})
	}
}

// buildScenes returns the test binary of test/agents, with the faults in it.
func buildScenes(t *testing.T) string {
	dir, replace := t.TempDir(), map[string]string{}
	write := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for file, source := range plantedSources(t) {
		replace[file] = write(fmt.Sprint(len(replace), ".go"), []byte(source))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, "agents.test")
	build := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-tags=disable_grpc_modules,integration",
		"-overlay", write("overlay.json", overlay), "-o", binary, "./test/agents")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the planted faults: %v\n%s", err, out)
	}
	return binary
}

func play(binary, scene, fault string) (output string, err error) {
	cmd := exec.Command(binary, "-test.v", "-test.run=^"+strings.ReplaceAll(regexp.QuoteMeta(scene), "/", "$/^")+"$")
	cmd.Dir, cmd.Env = filepath.Join(root, "test/agents"), append(os.Environ(), chosenFault+"="+fault)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
