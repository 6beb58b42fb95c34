//go:build integration

package e2e

import (
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/faultys3"
	"github.com/quorate/quorate/internal/testutil/stranger"
)

// An application's key and value. Neither may be readable without the cluster's keys.
const secretKey, secretValue = "vault/Kq7xDatabase", "Zr4mFirstPassword"

// exposed is a rig whose hosts are off loopback, and whose store is a bucket.
type exposed struct {
	*rig
	bucket *faultys3.Bucket
}

// newExposed needs ranInOwnProcess.
func newExposed(t *testing.T) exposed {
	e := exposed{newOpenRig(t), new(faultys3.Bucket)}
	s3 := httptest.NewServer(e.bucket)
	t.Cleanup(s3.Close)
	e.store = "s3://bucket?region=us-east-1&endpoint=" + s3.URL
	return e
}

// readable lists the objects that show the secret.
func (e exposed) readable() []string {
	return slices.DeleteFunc(e.bucket.Keys(""), func(name string) bool {
		object, _ := e.bucket.Get(name)
		return !stranger.Reads(append([]byte(name), object...), secretKey, secretValue)
	})
}

// open lists what the hosts serve without a certificate.
func (e exposed) open(hosts ...*host) (served []string) {
	for _, h := range hosts {
		for _, port := range []string{":2378", ":2379", ":2380"} {
			served = append(served, stranger.Gets(h.addr+port)...)
		}
	}
	return served
}

func (e exposed) leaksNothing(when string, hosts ...*host) {
	e.t.Helper()
	if leaks := append(e.readable(), e.open(hosts...)...); len(leaks) > 0 {
		e.t.Fatalf("%s, a stranger reads %q", when, leaks)
	}
}

// exits waits until the host's agent has exited with 2, and its log has the texts.
func (h *host) exits(texts ...string) {
	h.r.t.Helper()
	agent := h.agent
	h.await(2 * time.Minute)
	_, said, _ := strings.Cut(h.log(), "quorate: ")
	if agent.ProcessState.ExitCode() != 2 || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(said, text) }) {
		h.r.t.Fatalf("%s: %s, want exit code 2 and %q:\n%s", h.name, agent.ProcessState, texts, said)
	}
	must(h.r.t, os.Remove(filepath.Join(h.r.dir, h.name+".log")))
}

// TestNewClusterIsProtected follows the manual for `quorate run`, after a new user's first tries.
func TestNewClusterIsProtected(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	e := newExposed(t)
	a, b, c := e.trio()
	keys, bucket := e.makeKeys(), e.store
	for _, flags := range [][]string{nil, {"--tls-dir", keys}, {"--backup-key-dir", keys}, {"--keys", keys, "--tls-convert"}} {
		a.start(flags...)
		a.exits("--insecure")
	}
	e.store = ""
	for _, h := range []*host{a, b, c} {
		h.start("--keys", keys, "--insecure")
	}
	for _, h := range []*host{a, b, c} {
		h.exits("--store none")
	}
	if written := e.bucket.Keys("test/ledger/0"); len(written) > 0 {
		t.Fatalf("a refused cluster has written %q", written)
	}

	e.store = bucket
	e.useKeys(keys)
	e.forms()
	client := e.client(abc...)
	first := e.putStored(client, secretKey, secretValue)
	e.backup(a)
	e.putStored(client, secretKey, "overwritten")
	e.does("rewind", "--prefix", secretKey, "--at", fmt.Sprint(first), "--yes", a.agentFlag())
	e.storeSays(secretValue, "data", "get", secretKey)
	e.storeSays("rewind --prefix "+secretKey, "journal")
	a.showsUnprotected(0)
	e.leaksNothing("in a new cluster", a, b, c)

	wipeAll(a, b, c)
	fresh := []*host{e.machine("d", 14), e.machine("e", 15), e.machine("f", 16)}
	e.listStates("a=terminated", "b=terminated", "c=terminated", "d", "e", "f")
	startAll(fresh...)
	e.voters(time.Minute, "d", "e", "f")
	e.wantValue(e.client("d", "e", "f"), secretKey, secretValue)
	e.backup(fresh[0])
	e.leaksNothing("after a recovery", fresh...)
}

// TestNameLeftOut: after a total loss, a machine that lacks --cluster starts no empty cluster beside the stored one.
func TestNameLeftOut(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(time.Minute, "a")
	r.putStored(r.client("a"), "k", "stored")
	a.wipe()
	unnamed := a.args()[2:]
	a.run(unnamed)
	a.exits("cluster: not given", "the store holds test")

	a.run(append(unnamed, "--cluster", "quorate"))
	a.awaitHealthy()
	r.put(r.client("a"), "k", "of the default name")
	r.backup(a)
	a.wipe()
	a.run(unnamed)
	a.awaitHealthy()
	r.wantValue(r.client("a"), "k", "of the default name")
}

// TestInsecureIsOpen shows that the stranger of these tests finds what there is to find.
func TestInsecureIsOpen(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	e := newExposed(t)
	a := e.machine("a", 11)
	e.list("a")
	a.start("--size", "1", "--insecure")
	e.voters(time.Minute, "a")
	e.put(e.client("a"), secretKey, "in a snapshot")
	e.backup(a)
	e.putStored(e.client("a"), secretKey, secretValue)
	a.showsUnprotected(1)
	for _, want := range []string{"/backups/", "/log/", ":2378", ":2379", ":2380"} {
		if found := strings.Join(append(e.readable(), e.open(a)...), " "); !strings.Contains(found, want) {
			t.Errorf("nothing is found at %s: %s", want, found)
		}
	}
}

// TestOmissionLowersNothing starts a protected cluster's only member with each part of its settings
// left out, from each state. Nothing leaks, nothing passes for healthy, and the full settings heal it.
func TestOmissionLowersNothing(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	e := newExposed(t)
	a := e.machine("a", 11)
	e.list("a")
	e.flags = append(e.flags, "--size", "1")
	usual, bucket := e.flags, e.store
	e.protect()
	protected, keys := e.flags, e.keysDir
	heals := func() {
		t.Helper()
		e.flags, e.store = protected, bucket
		a.start()
		e.voters(time.Minute, "a")
		a.awaitHealthy()
	}
	heals()
	e.putStored(e.client("a"), secretKey, secretValue)

	states := map[string]func(){"stopped": a.term, "etcd left running": a.killAgent, "disk lost": a.wipe}
	for _, state := range []string{"stopped", "etcd left running", "disk lost"} {
		for _, kept := range [][]string{nil, {"--insecure"}, {"--keys="}, {"--backup-key-dir", keys}, {"--tls-dir", keys}, {"--tls-dir", keys, "--insecure"}} {
			when := fmt.Sprintf("%s, and then with %q", state, kept)
			t.Log(when)
			states[state]()
			e.flags = slices.Concat(usual, kept)
			a.start()
			switch {
			case !slices.Contains(kept, "--tls-dir"):
				a.exits("--tls-dir none")
			case state == "disk lost":
				a.showsStatus("no_leader", "dependency_missing", "--keys")
				e.leaksNothing(when, a)
				a.term()
			default:
				e.put(e.client("a"), secretKey, secretValue)
				a.showsStatus("dependency_missing", "--keys")
				e.fails(1, "--keys", "backup", "create", a.agentFlag())
				e.leaksNothing(when, a)
				a.term()
			}
			e.leaksNothing(when, a)
			heals()
			e.wantValue(e.client("a"), secretKey, secretValue)
		}
	}
	e.backup(a)

	a.term()
	e.store = ""
	a.start()
	a.showsStatus("dependency_missing", "--store none")

	a.term() // the owner can lower all of it, by saying so
	e.flags, e.store, e.keysDir, e.secure, e.web = protected, bucket, "", nil, nil
	a.start("--tls-dir", "none", "--backup-recipient", "none")
	e.voters(time.Minute, "a")
	if made := e.backup(a); made.Encryption != "" {
		t.Errorf("none does not turn encryption off: %+v", made)
	}
	a.showsUnprotected(1)
}

// TestBackupOnlyIsProtected begins with the README's first backup, and then moves to a bucket.
func TestBackupOnlyIsProtected(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	e := newExposed(t)
	a, ca := e.machine("a", 11), newAuthority(t)
	ca.issue("a", 2, a.addr)
	ca.issue("admin", 3)
	e.secure = ca.client("admin")
	runEtcd := func() *exec.Cmd {
		peer, client := "https://"+a.addr+":2380", "https://"+a.addr+":2379"
		args := []string{"etcd", "--name=a", "--data-dir=" + a.ownersDir(), "--listen-client-urls=" + client, "--advertise-client-urls=" + client,
			"--listen-peer-urls=" + peer, "--initial-advertise-peer-urls=" + peer}
		for _, port := range []string{"--", "--peer-"} {
			args = append(args, port+"cert-file="+ca.file("a"), port+"key-file="+ca.file("a-key"), port+"trusted-ca-file="+ca.file("ca"), port+"client-cert-auth")
		}
		cmd := exec.Command(program, args...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		must(t, cmd.Start())
		t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
		return cmd
	}
	etcd := runEtcd()
	bucket, local, keys := e.store, filepath.Join(e.dir, "backups"), e.makeKeys()
	must(t, os.Mkdir(local, 0o775))
	e.store = local
	a.backUp()
	e.putStored(e.client("a"), secretKey, secretValue)
	a.showsStatus("")
	a.term()

	a.backUp("--backup-copy", bucket)
	a.exits("quorate keygen", "--insecure")
	e.store = bucket
	a.backUp()
	a.exits("quorate keygen", "--insecure")
	snapshot := filepath.Join(e.dir, "snapshot.db")
	e.does("backup", "export", snapshot, "--store", local, "--cluster", "test")
	e.fails(2, "--insecure", "backup", "import", snapshot, "--store", bucket, "--cluster", "test")

	e.store = local
	a.backUp("--keys", keys, "--backup-copy", bucket)
	a.showsStatus("dependency_missing", "prune --unencrypted", "unencrypted backups remain")
	if status, _ := a.command("status"); strings.Contains(status, "--second-store") {
		t.Errorf("status advises a command that needs a snapshot in the empty second store:\n%s", status)
	}
	e.leaksNothing("while the local store has unencrypted backups", a)
	e.env = append(e.env, "QUORATE_KEYS="+keys)
	e.eventually(time.Minute, "they are deleted", func() error {
		e.put(e.client("a"), "other", "x")
		a.command("backup", "create")
		if out, code := a.command("backup", "prune", "--unencrypted", "--yes"); code != 0 {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	e.store = bucket
	e.storeSays(secretValue, "data", "get", secretKey)
	e.leaksNothing("with a second store", a)
	a.term()

	a.backUp("--keys", keys)
	e.putStored(e.client("a"), "last", "write")
	e.leaksNothing("with the bucket as the store", a)
	a.wipe()
	must(t, etcd.Process.Kill())
	_ = etcd.Wait()
	must(t, os.RemoveAll(a.ownersDir()))
	e.does("restore", "--store", bucket, "--cluster", "test", "--keys", keys, "--to", a.ownersDir(), "--initial-cluster", "a=https://"+a.addr+":2380")
	runEtcd()
	e.wantValue(e.client("a"), secretKey, secretValue)
	e.wantValue(e.client("a"), "last", "write")
}

// TestOtherKeysStoreNothing: one member has made backup keys of its own, and then leads.
func TestOtherKeysStoreNothing(t *testing.T) {
	t.Parallel()
	r := newProtectedRig(t)
	a, b, c := r.trio()
	r.forms()
	r.putStored(r.client("a"), "before", "the mistake")
	own := filepath.Join(r.dir, "own")
	r.does("backup", "keygen", own)
	c.term()
	c.start("--backup-key-dir", own)
	r.voters(time.Minute, abc...)
	a.showsStatus("dependency_missing", "a copy of the keys that")
	r.leads(c)
	r.put(r.client("a"), "after", "the mistake")
	r.quorate("backup", "create", c.agentFlag()) // another member may take it
	r.storeSays("the mistake", "data", "get", "before")

	c.term()
	c.start()
	r.voters(time.Minute, abc...)
	b.awaitHealthy()
	r.storeSays("the mistake", "data", "get", "after")
	r.does(append([]string{"backup", "verify", "--all"}, r.storeFlags(nil)...)...)
	r.fails(1, "signed by these keys", append([]string{"backup", "list", "--backup-key-dir", own}, r.storeFlags(nil)...)...)
}
