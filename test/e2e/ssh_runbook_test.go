//go:build integration && long

package e2e

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// TestSSHRunbook follows docs/backup/recover.md until the machines are replaced: after the loss of a majority, then of every host.
func TestSSHRunbook(t *testing.T) {
	t.Parallel()
	first, _, _ := strings.Cut(shellBlocks(t, "backup/recover.md", "A majority is lost"), "\n")
	command := strings.Fields(first)[1:]
	r := newSSHRig(t)
	r.trio()
	deploy := func(more ...string) {
		t.Helper()
		r.says(r.q(0, r.deploying(abc, append(more, "--accept-new")...)...), "voters 3/3 healthy")
	}
	deploy()
	r.put(r.client("a"), "kept", "1")

	must(t, r.hosts["b"].init.Process.Kill())
	must(t, r.hosts["c"].init.Process.Kill())
	r.eventually(time.Minute, "a waits for the others", func() error {
		out, err := r.try("status", "--agent", r.hosts["a"].addr)
		if strings.Contains(out, "enough members may return") {
			return nil
		}
		return errors.Join(errors.New(out), err)
	})
	r.says(r.q(0, append(command, "--yes", "--agent", r.hosts["a"].addr)...), "The cluster has quorum in epoch 2")
	r.hosts["b"], r.hosts["c"] = r.boot("b2", 14, nil), r.boot("c2", 15, nil)
	deploy()
	r.wantValue(r.client("a"), "kept", "1")

	r.q(0, "backup", "create", "--agent", r.hosts["a"].addr)
	for _, name := range abc {
		must(t, r.hosts[name].init.Process.Kill())
	}
	for i, name := range abc {
		r.hosts[name] = r.boot(name+"3", 16+i, nil)
	}
	deploy("--gone", "a,b,c")
	r.wantValue(r.client("a3"), "kept", "1")
}
