package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// TestTour runs the dev commands in one directory, and then pastes the README's tour. The ports
// differ, so that the test does not meet an etcd or an agent of this machine.
func TestTour(t *testing.T) {
	t.Parallel()
	const port = 25379
	r := newRig(t)
	command := func(line string) *exec.Cmd {
		cmd := exec.Command(program, strings.Fields(line)...)
		cmd.Dir, cmd.Env = r.dir, append(os.Environ(), fmt.Sprint("QUORATE_AGENT_PORT=", port-1))
		return cmd
	}
	says := func(line string, wants ...string) error {
		out, err := command(line).CombinedOutput()
		for _, want := range wants {
			if !strings.Contains(string(out), want) {
				err = errors.Join(err, fmt.Errorf("lacks %q", want))
			}
		}
		if err != nil {
			return fmt.Errorf("quorate %s: %w\n%s", line, err, out)
		}
		return nil
	}
	until := func(line string, wants ...string) {
		t.Helper()
		r.eventually(30*time.Second, line, func() error { return says(line, wants...) })
	}
	dev := command(fmt.Sprint("dev --base-port ", port))
	must(t, dev.Start())
	t.Cleanup(func() {
		_ = dev.Process.Signal(os.Interrupt)
		_ = dev.Wait()
	})
	until("status", "cluster dev", "3/3")
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{fmt.Sprint("127.0.0.1:", port+20)}, Logger: zap.NewNop()})
	must(t, err)
	defer etcd.Close()
	r.put(etcd, "hello", "world")
	until("backup list", "backups/")
	if out, _ := command(fmt.Sprint("status --agent-port ", port-1)).CombinedOutput(); !bytes.HasPrefix(out, []byte("cluster dev")) {
		t.Errorf("the local agent is the dev cluster's own:\n%s", out)
	}
	prod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"cluster": "prod"}`) }))
	defer prod.Close()
	must(t, says("resume --agent-port "+strings.TrimPrefix(prod.URL, "http://127.0.0.1:"), `warning: using cluster "prod"`))

	must(t, says("dev kill n2", "n2"))
	until("status -o json", `"etcd_restarts": 1`)
	must(t, says("dev lose n1", "n1"))
	must(t, says("backup list", "backups/"))
	if out, _ := command("status").CombinedOutput(); !strings.Contains(string(out), "cluster dev") {
		t.Errorf("status without n1:\n%s", out)
	}
	if out, _ := command("leave --yes").CombinedOutput(); !strings.Contains(string(out), "agent: not given") {
		t.Errorf("leave must not choose a node:\n%s", out)
	}
	must(t, says("explain", "asked the agent of n"))
	must(t, says("dev add n4", "n4"))
	until("status", "3/3", "\nn4 ")
	until("dev status", "3/3", "\nn4 ")
	until("backup verify", "good")
	r.wantValue(etcd, "hello", "world")

	readme, err := os.ReadFile("../../README.md")
	must(t, err)
	_, tour, _ := strings.Cut(string(readme), "## Break it")
	_, tour, _ = strings.Cut(tour, "```sh\n")
	tour, _, _ = strings.Cut(tour, "```")
	tour = strings.NewReplacer("bin/quorate", program, "n1", "n2", "n4", "n5", ":2408", fmt.Sprint(":", port+39)).Replace(tour) // n1 is gone already
	paste := exec.Command("timeout", "120", "sh", "-ec", tour)
	paste.Dir, paste.Env = r.dir, dev.Env
	shown, err := paste.CombinedOutput()
	last := string(shown[max(0, bytes.LastIndex(shown, []byte("cluster dev  "))):])
	if err != nil || !strings.Contains(last, "3/3") || !strings.Contains(last, "\nn5 ") || strings.Contains(last, "\nn2 ") {
		t.Errorf("the tour does not end with the repaired cluster: %v\n%s", err, shown)
	}
	r.wantValue(etcd, "hello", "world")

	must(t, says("dev down", "stopped"))
	must(t, dev.Wait())
	lines, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, name := range lines {
		if line, _ := os.ReadFile(name); strings.Contains(string(line), filepath.Join(r.dir, "quorate-dev")) {
			t.Errorf("still running: %q", line)
		}
	}
	stopped := command("dev status")
	if out, _ := stopped.CombinedOutput(); stopped.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), "is stopped") {
		t.Errorf("dev status after dev down: %s", out)
	}
	must(t, says("dev down", "stopped"))
}
