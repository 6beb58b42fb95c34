//go:build integration && long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/apps"
)

const patroniConfig = `scope: test
name: %[1]s
restapi: {listen: "%[2]s:8008", connect_address: "%[2]s:8008"}
etcd3: {%[3]s, username: root, password: %[4]q}
watchdog: {mode: "off"}
bootstrap:
  dcs: {ttl: 30, loop_wait: 2, retry_timeout: 10}
  initdb: [no-sync]
postgresql:
  listen: "%[2]s:5432"
  connect_address: "%[2]s:5432"
  data_dir: %[5]s/%[1]s
  pgpass: %[5]s/%[1]s.pgpass
  bin_dir: %[6]s
  parameters: {unix_socket_directories: ""}
  pg_hba: [host all all 127.0.0.0/8 trust, host replication all 127.0.0.0/8 trust]
  authentication: {superuser: {username: postgres}, replication: {username: replicator, password: test}}
`

// patroni is a PostgreSQL cluster that Patroni runs as the user postgres.
type patroni struct {
	r                *rig
	dir, bin, python string
	owner            *syscall.Credential
	addrs            []string
	rows             int
}

func newPatroni(t *testing.T, r *rig) *patroni {
	venv, err := apps.Patroni(t.Context())
	must(t, err)
	p := &patroni{r: r}
	p.bin, err = apps.PostgreSQL(t.Context())
	must(t, err)
	p.python, err = filepath.EvalSymlinks(filepath.Join(venv, "python"))
	must(t, err)
	postgres, err := user.Lookup("postgres")
	must(t, err)
	uid, _ := strconv.Atoi(postgres.Uid)
	gid, _ := strconv.Atoi(postgres.Gid)
	p.owner = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	// That user can enter neither t.TempDir nor root's cache.
	p.dir, err = os.MkdirTemp("", "patroni")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(p.dir) })
	must(t, os.Chown(p.dir, uid, gid))
	packages, _ := filepath.Glob(filepath.Join(venv, "../lib/*/site-packages"))
	must(t, os.CopyFS(filepath.Join(p.dir, "lib"), os.DirFS(packages[0])))
	return p
}

// start runs a node whose etcd3 section has these settings.
func (p *patroni) start(name, etcd3 string) {
	t, addr := p.r.t, fmt.Sprintf("%s.%d", p.r.net, 31+len(p.addrs))
	p.addrs = append(p.addrs, addr)
	config := filepath.Join(p.dir, name+".yaml")
	must(t, os.WriteFile(config, fmt.Appendf(nil, patroniConfig, name, addr, etcd3, secret, p.dir, p.bin), 0o644))
	log, err := os.Create(filepath.Join(p.dir, name+".log"))
	must(t, err)
	defer log.Close()
	cmd := exec.Command(p.python, "-m", "patroni", config)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = p.dir, []string{"PYTHONPATH=" + filepath.Join(p.dir, "lib"), "HOME=" + p.dir}, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: p.owner, Pdeathsig: syscall.SIGTERM}
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		stop := exec.Command(filepath.Join(p.bin, "pg_ctl"), "stop", "--mode=immediate", "--pgdata", filepath.Join(p.dir, name))
		stop.Dir, stop.SysProcAttr = p.dir, &syscall.SysProcAttr{Credential: p.owner}
		_ = stop.Run()
		if said, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("Patroni %s:\n%s", name, tail(said, 6000))
		}
	})
}

// sql runs statements on the first node of that role: "primary" or "standby".
func (p *patroni) sql(role, statements string) (string, error) {
	ctx, cancel := context.WithTimeout(p.r.t.Context(), 20*time.Second)
	defer cancel()
	to := "user=postgres host=" + strings.Join(p.addrs, ",") + " target_session_attrs=" + role
	out, err := exec.CommandContext(ctx, filepath.Join(p.bin, "psql"), "-XqAt", "-d", to, "-c", statements).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// works adds a row at the primary, and waits until the standby has all rows and every node
// has written to etcd again.
func (p *patroni) works(c *clientv3.Client) time.Duration {
	p.r.t.Helper()
	p.rows++
	var since int64
	return p.r.eventually(time.Minute, "PostgreSQL has a primary and a standby", func() error {
		ctx, cancel := context.WithTimeout(p.r.t.Context(), 10*time.Second)
		defer cancel()
		members, err := c.Get(ctx, "/service/test/members/", clientv3.WithPrefix())
		if err != nil {
			return err
		}
		if since == 0 {
			since = members.Header.Revision
		}
		if _, err := p.sql("primary", fmt.Sprintf("create table if not exists t (n int); insert into t values (%d)", p.rows)); err != nil {
			return err
		}
		if n, err := p.sql("standby", "select count(distinct n) from t"); err != nil || n != strconv.Itoa(p.rows) {
			return errors.Join(err, fmt.Errorf("the standby has %q rows, want %d", n, p.rows))
		}
		if members.Count != 2 || min(members.Kvs[0].ModRevision, members.Kvs[1].ModRevision) <= since {
			return fmt.Errorf("not every node has stored its WAL position since revision %d: %v", since, members.Kvs)
		}
		return nil
	})
}

// TestPatroni: with a client's certificate and etcd passwords, the primary stays up through a roll, a crash and a
// replacement, and there is a primary after a total loss. One node uses the proxy.
func TestPatroni(t *testing.T) {
	r := withAuth(t)
	r.protect()
	r.trio()
	r.forms()
	c := r.client(abc...)
	for range 1000 { // the tokens' index is then far ahead of a new log
		r.put(c, "k", "v")
	}
	r.enableAuth(c)
	c = r.asRoot("b", "c")
	p := newPatroni(t, r)
	app := filepath.Join(p.dir, "app")
	r.does("tls", "issue", "--role", "client", "--no-common-name", "--out", app, "patroni")
	must(t, exec.Command("chown", "-R", "postgres", app).Run())
	at := r.startProxy("--endpoints", r.nodes["a"].addr+":2379", "--tls-dir", app, "--user", "root", "--password-file", r.flags[len(r.flags)-1])
	p.start("proxied", `host: "`+at+`", use_proxies: true`)
	const primary = "select inet_server_addr(), pg_postmaster_start_time()" // a demotion restarts the server
	r.eventually(time.Minute, "PostgreSQL has a primary", func() error { _, err := p.sql("primary", primary); return err })
	p.start("direct", fmt.Sprintf(`hosts: %q, protocol: https, cacert: %[2]s/ca.crt, cert: %[2]s/tls.crt, key: %[2]s/tls.key`,
		strings.ReplaceAll(strings.Join(r.clientURLs(), ","), "https://", ""), app))
	p.works(c)
	first, err := p.sql("primary", primary)
	must(t, err)
	for _, event := range []struct {
		name string
		do   func()
	}{{"roll", r.rollAll}, {"leader's crash", r.crashLeader}, {"replacement", r.replaceA}} {
		event.do()
		logBack(t, event.name, p.works(c))
		if now, err := p.sql("primary", primary); now != first {
			t.Fatalf("after the %s the primary is %q, %v; it was %q", event.name, now, err, first)
		}
	}
	r.loseAll(c)
	logBack(t, "total loss", p.works(c))
}
