//go:build integration

package chaos

import (
	"fmt"
	"os"
	"strconv"
	"testing"

	"github.com/quorate/quorate/internal/testutil/skew"
)

// programVariable passes the binary to the isolated test processes.
const programVariable = "CHAOS_PROGRAM"

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	if os.Getenv(programVariable) != "" {
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "quorate-test")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	program, err := skew.Build("github.com/quorate/quorate/cmd/quorate", dir)
	if err == nil {
		err = os.Setenv(programVariable, program)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

// setting returns the number in an environment variable.
func setting(t *testing.T, variable string, fallback int) int {
	if os.Getenv(variable) == "" {
		return fallback
	}
	n, err := strconv.Atoi(os.Getenv(variable))
	if err != nil || n < 1 {
		t.Fatalf("%s=%s: want a positive number", variable, os.Getenv(variable))
	}
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
