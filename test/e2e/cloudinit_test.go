//go:build integration

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/quorate/quorate/internal/deploy/unit"
	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/systemdtest"
)

// cloudFiles is user data, and the files that it writes.
func cloudFiles(t *testing.T, args ...string) (text string, files map[string]string) {
	t.Helper()
	out, err := exec.Command(program, append([]string{"cloud-init"}, args...)...).Output()
	if err != nil {
		t.Fatalf("%v: %s", err, err.(*exec.ExitError).Stderr)
	}
	var c unit.CloudConfig
	must(t, yaml.Unmarshal(out, &c))
	files = map[string]string{}
	for _, f := range c.WriteFiles {
		files[f.Path] = f.Content
	}
	if len(c.RunCmd) != 1 || files[c.RunCmd[0][0]] == "" {
		t.Errorf("it runs %v", c.RunCmd)
	}
	return string(out), files
}

// TestCloudInit: user data that cloud-init's own schema, systemd and shellcheck
// accept.
func TestCloudInit(t *testing.T) {
	t.Parallel()
	sum := strings.Repeat("0a", 32)
	for name, args := range map[string][]string{
		"in the image": {"--peers", "dns+srv://example.org", "--store", "s3://b?prefix=p&region=r", "--keys", "/etc/quorate/keys"},
		"fetched": {"--url", "https://example.org/quorate?a=it's", "--sha256", sum, "--peers", "a=10.0.0.1,b=10.0.0.2", "--size", "2", "--data-dir", "/data/etcd-keeper",
			"--store", "file:///srv/store", "--keys", "/run/secrets/keys", "--", "--quota-backend-bytes=8589934592"},
	} {
		t.Run(name, func(t *testing.T) {
			text, files := cloudFiles(t, args...)
			dir := t.TempDir()
			data := filepath.Join(dir, "user-data")
			must(t, os.WriteFile(data, []byte(text), 0o600))
			if out, err := exec.Command(apt.Need(t, "/usr/bin/cloud-init", "cloud-init"), "schema", "--config-file", data).CombinedOutput(); err != nil || !strings.Contains(string(out), "Valid") {
				t.Errorf("%v: %s", err, out)
			}
			for _, script := range []string{"setup", "fetch", "await-keys"} {
				file := filepath.Join(dir, script+".sh")
				must(t, os.WriteFile(file, []byte(files["/usr/local/lib/quorate/"+script]), 0o600))
				if out, err := exec.Command(apt.Need(t, "/usr/bin/shellcheck", "shellcheck"), "--exclude=SC1091,SC2154", file).CombinedOutput(); err != nil {
					t.Errorf("%s: %s", script, out)
				}
			}
			service := strings.Replace(files["/etc/systemd/system/quorate.service"], "/usr/local/lib/quorate/await-keys", "/bin/true", 1) // it is not on this machine
			systemdtest.Verify(t, service, "/usr/local/bin/quorate")
			want := "1"
			if name == "fetched" {
				want = "it%27s|" + sum + "|/data/etcd-keeper|1"
			}
			out, err := exec.Command("bash", "-euc", files["/etc/quorate/setup.conf"]+`echo "${URL#*=}|$SHA256|$DATA_DIR|1"`).CombinedOutput()
			if err != nil || !strings.HasSuffix(strings.TrimSpace(string(out)), want) {
				t.Errorf("the scripts read %s, want %s: %v", out, want, err)
			}
		})
	}
}

// TestCloudInitForAll: the user data is every machine's, and so names none; all
// problems are told at once.
func TestCloudInitForAll(t *testing.T) {
	t.Parallel()
	out, err := exec.Command(program, "cloud-init", "--name", "x", "--host", "192.0.2.4", "--peers", "dns+srv://example.org", "--store", "s3://b?prefix=p&region=r").CombinedOutput()
	for _, want := range []string{`name: "x": cannot be set here`, `host: "192.0.2.4": cannot be set here`} {
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("want %s: %v: %s", want, err, out)
		}
	}
}
