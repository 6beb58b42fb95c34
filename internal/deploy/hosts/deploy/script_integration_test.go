//go:build integration

package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/apt"
)

// TestScriptsAreSound: shellcheck reads each as it is sent: with its variables
// before it and its call after it.
func TestScriptsAreSound(t *testing.T) {
	shellcheck := apt.Need(t, "/usr/bin/shellcheck", "shellcheck")
	all, err := filepath.Glob("script/*.sh")
	if err != nil || len(all) != 9 {
		t.Fatalf("%v: %v", all, err)
	}
	for _, path := range all {
		body, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		text := "#!/bin/sh\nID=x BINARY=x DATA_DIR=/x ETCD_DIR=/y DROP_DATA=no KEEP_DIR=no KEEP_USER=no\nexport ID BINARY DATA_DIR ETCD_DIR DROP_DATA KEEP_DIR KEEP_USER\n" +
			files(map[string][]byte{"a b": []byte("x")}, []string{"a b"}) + "files /tmp\n" + string(body)
		if !strings.HasSuffix(path, "stage.sh") || strings.HasSuffix(path, "unstage.sh") {
			text += "main </dev/null\n"
		}
		file := filepath.Join(t.TempDir(), "script.sh")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command(shellcheck, "--shell=sh", "--severity=info", file).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", path, err, out)
		}
	}
}
