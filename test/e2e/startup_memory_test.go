package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"testing"
)

// Every agent, built-in etcd and child process pays for what packages allocate before main.
func TestStartupMemory(t *testing.T) {
	t.Parallel()
	const mostForOne, mostForAll = 2 << 20, 12 << 20
	cmd := exec.Command(program, "version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	out, err := cmd.CombinedOutput()
	must(t, err)
	total := 0
	for _, line := range regexp.MustCompile(`(?m)^init (\S+) .* (\d+) bytes`).FindAllStringSubmatch(string(out), -1) {
		size := parsed[int](t, line[2])
		if total += size; size > mostForOne {
			t.Errorf("%s allocates %d bytes, want at most %d", line[1], size, mostForOne)
		}
	}
	if total == 0 || total > mostForAll {
		t.Errorf("all packages allocate %d bytes, want 1 to %d", total, mostForAll)
	}
}
