//go:build integration

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/control"
)

// TestBootsOnItsData: a member starts without discovery, its name, its host, its health port and any of its secrets.
// Status names them, nothing unsigned is stored, and the same etcd is backed up once they are back.
func TestBootsOnItsData(t *testing.T) {
	t.Parallel()
	secrets := filepath.Join(t.TempDir(), "secrets")
	must(t, os.Mkdir(secrets, 0o700))
	must(t, seal.Generate(secrets))
	in := func(name, text string) string {
		must(t, os.WriteFile(filepath.Join(secrets, name), []byte(text), 0o600))
		return filepath.Join(secrets, name)
	}
	r := newRig(t, append(flagsOfKeys(t, secrets), "--size", "1", "--etcd-user", "root", "--etcd-password-file", in("password", secret))...)
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(60*time.Second, "a")
	r.enableAuth(r.client("a"))
	r.backup(a)
	a.crash()

	// Nothing listens at the second store and the DNS server.
	r.env = []string{"AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_PROFILE=backup", "AWS_CONFIG_FILE=" + in("aws-config", ""),
		"AWS_SHARED_CREDENTIALS_FILE=" + in("aws", "[backup]\naws_access_key_id=mock\naws_secret_access_key=mock\n")}
	squatter, err := net.Listen("tcp", a.addr+":2377")
	must(t, err)
	defer squatter.Close()
	flags := slices.Delete(a.args("--health-port", "2377", "--backup-copy", "s3://copy?endpoint="+a.url(9),
		"--dns", "rfc2136://example.org?server="+a.addr+":9&key-file="+in("tsig", "hmac-sha256:k:aGFsbG8gaGFsbG8gaGFsbG8=")), 2, 6) // --name and --host
	must(t, os.Rename(secrets, secrets+".away"))
	must(t, os.Remove(r.peersFile()))
	for _, args := range [][]string{{"doctor"}, {"run", "--name", "b", "--host", r.net + ".12", "--data-dir", t.TempDir()}} {
		if out, said, code := r.quorate(slices.Concat(args[:1], flags, args[1:])...); code == 0 || !strings.Contains(out+said, "backup-sign-key-file") {
			t.Errorf("%s: exit code %d: %s%s", args[0], code, out, said)
		}
	}
	stored := func() []string {
		all, err := filepath.Glob(r.object("*/*/*"))
		must(t, err)
		deeper, err := filepath.Glob(r.object("*/*/*/*"))
		must(t, err)
		return slices.DeleteFunc(append(all, deeper...), func(path string) bool { return strings.HasPrefix(path, r.object("ledger")) })
	}
	before := stored()
	lacks := func(names ...string) func() error {
		return func() error {
			s, err := a.status()
			if err != nil {
				return err
			}
			if len(s.Nodes) != 1 || s.Nodes[0].Name != "a" || len(names) == 0 && s.Nodes[0].Unavailable != "" || len(names) > 0 && s.State != control.Degraded ||
				slices.ContainsFunc(names, func(name string) bool { return !strings.Contains(s.Nodes[0].Unavailable, name) }) {
				return fmt.Errorf("%+v", s)
			}
			report, err := a.report()
			if err == nil && !report.Ready {
				err = fmt.Errorf("not ready: %s", report.Reason)
			}
			return err
		}
	}
	a.run(flags)
	r.eventually(30*time.Second, "a is ready, and names what it lacks",
		lacks("backup-identity-file", "backup-sign-key-file", "etcd-password-file", "s3://copy", "dns: key-file", "health-port"))
	root, pid := r.asRoot("a"), a.etcdPID()
	r.put(root, "k", "without secrets")
	a.killAgent() // etcd now locks the database that has the address
	a.run(flags)
	r.eventually(30*time.Second, "the next agent does too", lacks("etcd-password-file"))

	must(t, os.Mkdir(secrets, 0o700))
	in("password", secret)
	r.eventually(30*time.Second, "a logs in", a.ready)
	if out, said, code := r.quorate("backup", "create", a.agentFlag()); code == 0 {
		t.Errorf("a backup without the keys: %s%s", out, said)
	}
	if now := stored(); len(before) == 0 || !slices.Equal(now, before) {
		t.Errorf("stored without the keys: %q; before: %q", now, before)
	}

	must(t, os.RemoveAll(secrets))
	must(t, os.Rename(secrets+".away", secrets))
	r.list("a")
	must(t, squatter.Close())
	r.eventually(60*time.Second, "nothing is unavailable", lacks())
	live, err := http.Get(a.url(2377) + "/livez")
	must(t, err)
	if live.Body.Close(); live.StatusCode != http.StatusOK {
		t.Errorf("the health port answers %s", live.Status)
	}
	r.eventually(60*time.Second, "the log is shipped again", func() error {
		report, err := a.report()
		if err == nil && (report.Log == nil || report.Log.End.Revision < report.Etcd.Revision || report.Etcd.Revision < 2) {
			err = fmt.Errorf("%+v, revision %d", report.Log, report.Etcd.Revision)
		}
		return err
	})
	if b := r.backup(a); b.Encryption != "age" || b.Signer == "" || a.etcdPID() != pid {
		t.Errorf("backup %+v; etcd's PID is %d, and was %d", b, a.etcdPID(), pid)
	}
}
