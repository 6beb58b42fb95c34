package dev

import (
	"io"
	"os/exec"
	"path/filepath"
	"testing"
)

// An agent may be killed between starting etcd and writing the pid file.
func TestKillAllWithoutPIDFile(t *testing.T) {
	dir, n1, n2 := t.TempDir(), Node{Name: "n1"}, Node{Name: "n2"}
	victim, bystander := startLikeEtcd(t, n1.dataDir(dir)), startLikeEtcd(t, n2.dataDir(dir))
	if err := n1.killAll(dir); err != nil {
		t.Fatal(err)
	}
	if got := victim(); got != "signal: killed" {
		t.Errorf("the etcd of n1 ended with %q, want it killed", got)
	}
	if got := bystander(); got != "exit status 0" {
		t.Errorf("the etcd of n2 ended with %q, want it left alone", got)
	}
}

// startLikeEtcd starts a shell with etcd's arguments. finish lets it exit, and returns how it ended.
func startLikeEtcd(t *testing.T, dataDir string) (finish func() string) {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), "sh", "/dev/stdin", "--data-dir="+filepath.Join(dataDir, "etcd"), "--listen-peer-urls=http://127.0.0.1:2380")
	script, err := cmd.StdinPipe()
	must(err)
	out, err := cmd.StdoutPipe()
	must(err)
	must(cmd.Start())
	_, err = io.WriteString(script, "echo\n")
	must(err)
	_, err = out.Read(make([]byte, 1))
	must(err)
	return func() string {
		script.Close()
		_ = cmd.Wait()
		return cmd.ProcessState.String()
	}
}
