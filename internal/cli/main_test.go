package cli

import (
	"os"
	"testing"

	"github.com/quorate/quorate/internal/backup/replay"
)

// TestMain lets the test binary act as the child processes that commands start.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && (os.Args[1] == "etcd" || os.Args[1] == "etcdctl" || os.Args[1] == "recover" || os.Args[1] == completeCommand || os.Args[1] == replay.Subcommand) {
		os.Exit(Main(version, os.Args, os.Stdout, os.Stderr))
	}
	os.Unsetenv("QUORATE_CONFIG")
	systemFiles = []string{"/nonexistent/config.yaml"}
	os.Exit(m.Run())
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
