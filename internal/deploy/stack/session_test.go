package stack

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
)

// Every stack lets an operator run quorate recover, with no key pair and no open port.
func TestOperatorCanRecover(t *testing.T) {
	for _, n := range single(t) {
		if role := fmt.Sprint(n.template.Resources["Role"]); !strings.Contains(role, "ssmmessages:OpenDataChannel") {
			t.Errorf("%s: the role does not allow Session Manager", n.name)
		}
		files := machineFiles(t, n)
		if !strings.Contains(files[controlPath], "QUORATE_CONFIG="+configPath) || strings.Contains(files[binPath], "docker run") != (n.params.Image != "") {
			t.Errorf("%s: quoratectl is %q, and quorate is %q", n.name, files[controlPath], files[binPath])
		}
	}
	alarm := single(t)[0].template.Resources["BlockedAlarm"].Properties["AlarmDescription"].(string)
	if !strings.Contains(alarm, controlPath+" recover --lost") || len(alarm) > 1024-63 { // CloudWatch's limit, less the longest stack name
		t.Errorf("the alarm says, in %d bytes: %s", len(alarm), alarm)
	}
	if !strings.Contains(alarm, controlPath+" explain`") {
		t.Errorf("the alarm does not say how to find the impaired instances: %s", alarm)
	}
}

func TestControlScriptPassesArguments(t *testing.T) {
	program := filepath.Join(t.TempDir(), "quorate")
	if err := os.WriteFile(program, []byte(`printf '%s|' "$AWS_REGION" "$QUORATE_AGENT" "$QUORATE_CONFIG" "$@"`), 0o600); err != nil {
		t.Fatal(err)
	}
	script := strings.Replace(machineFiles(t, templates(t, [][]string{{"TLS"}})[0])[controlPath], binPath, "sh "+program, 1)
	for want, args := range map[string][]string{
		"recover|--reason|two words|":        {"recover", "--reason", "two words"},
		"explain|--agent|127.0.0.1|-o|json|": {"explain", "-o", "json"},
		"":                                   nil,
	} {
		out, err := exec.Command("sh", append([]string{"-c", script, "quoratectl"}, args...)...).CombinedOutput()
		if want = "eu-central-1|127.0.0.1|/etc/quorate/config.yaml|" + want; err != nil || string(out) != want {
			t.Errorf("got %q, %v; want %q", out, err, want)
		}
	}
}

func TestDatabasesAreUnpackedOnTheDataVolume(t *testing.T) {
	files := machineFiles(t, templates(t, [][]string{{"TLS"}})[0])
	for _, path := range []string{commandPath, controlPath} {
		volume := t.TempDir()
		scratch := strings.Replace(scratchDir, dataDir, volume, 1)
		script := strings.NewReplacer(binPath, `sh -c 'printf %s "$TMPDIR"' quorate`, dataDir, volume).Replace(files[path])
		for _, row := range []struct{ args, mounted, given, want string }{
			{"data get k", "false", "", ""},
			{"status", "true", "", ""},
			{"backup create", "true", "", ""},
			{"data get k", "true", "/mine", "/mine"},
			{"data get k", "true", "", scratch},
			{"backup export -", "true", "", scratch},
			{"backup verify --deep", "true", "", scratch},
		} {
			cmd := exec.Command("sh", append([]string{"-c", "chown() { :; }; mountpoint() { " + row.mounted + "; }\n" + script, "quorate"}, strings.Fields(row.args)...)...)
			cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + row.given}
			if out, err := cmd.CombinedOutput(); err != nil || string(out) != row.want {
				t.Errorf("%s, %+v: TMPDIR is %q, %v", path, row, out, err)
			}
		}
		db := filepath.Join(scratch, "left", "member", "snap", "db")
		if err := errors.Join(os.MkdirAll(filepath.Dir(db), 0o700), os.WriteFile(db, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		if found := etcd.OtherDataInside(volume, filepath.Join(volume, "etcd")); found != "" {
			t.Errorf("the agent takes %s for a member's data", found)
		}
	}
}

// The commands on a machine must use the store, the keys and the CA of its agent.
func TestAgentAndCommandsShareTheirFiles(t *testing.T) {
	for _, n := range single(t) {
		files := machineFiles(t, n)
		service := files["/etc/systemd/system/quorate.service"]
		if !strings.Contains(service, " run --config=/etc/quorate/config.yaml\n") || !strings.Contains(service, "\nEnvironmentFile=/etc/quorate/environment\n") ||
			strings.TrimSuffix(files["/etc/quorate/environment"], waiver) != "AWS_REGION=eu-central-1\n" {
			t.Errorf("%s: the variables %q, and the service\n%s", n.name, files["/etc/quorate/environment"], service)
		}
		path := filepath.Join(t.TempDir(), "config.yaml")
		if err := os.WriteFile(path, []byte(files["/etc/quorate/config.yaml"]), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Load(path)
		if err != nil {
			t.Fatalf("%s: %v", n.name, err)
		}
		b := builder{Params: n.params, region: n.region}
		if c.Cluster != b.Stack || !strings.HasPrefix(c.Store, "s3://") || c.BackupInterval != b.BackupInterval || !slices.Equal(c.EtcdFlags, b.etcdArgs()) {
			t.Errorf("%s: the agent reads %+v", n.name, c)
		}
	}
}
