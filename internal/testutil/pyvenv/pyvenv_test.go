//go:build integration

package pyvenv

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestInstall(t *testing.T) {
	for range 2 { // the second is there already
		bin, err := Install(t.Context(), "shellcheck")
		if err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), filepath.Join(bin, "shellcheck"), "--version").CombinedOutput()
		if err != nil || !strings.Contains(string(out), "0.12.0") {
			t.Errorf("shellcheck --version: %v: %s", err, out)
		}
	}
}
