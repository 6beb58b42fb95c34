//go:build integration

package e2e

import (
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// lastOpenRelease is 0.5.0, the last release that starts a cluster without keys and without being told to.
const lastOpenRelease = "5d07c52"

// newOpenRig has a bucket, and hosts off loopback. Today's binary would start no new cluster there.
// The test must begin with ranInOwnProcess.
func newOpenRig(t *testing.T) *rig {
	for _, name := range []string{"HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy"} {
		t.Setenv(name, "")
	}
	ip(t, "addr add 192.0.2.1/24 dev lo")
	s3 := httptest.NewServer(new(faultys3.Bucket))
	t.Cleanup(s3.Close)
	r := newRig(t)
	r.net, r.store = "192.0.2", "s3://bucket?region=us-east-1&endpoint="+s3.URL
	r.env = []string{"AWS_EC2_METADATA_DISABLED=true", "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test"}
	return r
}

// formsAsOpenRelease starts a, b and c with 0.5.0. Their next agents are today's.
func (r *rig) formsAsOpenRelease() (a, b, c *host) {
	r.t.Helper()
	a, b, c = r.trio()
	r.program = releasedProgram(r.t, lastOpenRelease)
	r.forms()
	r.program = ""
	return a, b, c
}

// showsUnprotected waits until `quorate status` exits with 0, and has so many lines on what is unprotected.
func (h *host) showsUnprotected(want int) {
	h.r.t.Helper()
	h.r.eventually(30*time.Second, fmt.Sprintf("%s is healthy, with %d lines on what is unprotected", h.name, want), func() error {
		out, errOut, code := h.r.quorate("status", h.agentFlag())
		if code != 0 || strings.Count(out, "\nunprotected") != want {
			return fmt.Errorf("exit code %d:\n%s%s", code, out, errOut)
		}
		return nil
	})
}

// replace terminates c, and waits until a new machine d has taken its place.
func (r *rig) replace(c *host) (d *host) {
	r.t.Helper()
	c.wipe()
	d = r.machine("d", 14)
	r.listStates("a", "b", "c=terminated", "d")
	d.start()
	r.voters(time.Minute, "a", "b", "d")
	return d
}

// TestOpenClusterUpgraded: with unchanged settings, an open cluster of 0.5.0 is upgraded, replaces
// a member and recovers from the loss of every machine. It stores backups throughout. Then it gets keys.
func TestOpenClusterUpgraded(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	r := newOpenRig(t)
	a, b, c := r.formsAsOpenRelease()
	written := map[string]string{}
	store := func(h *host, key string) {
		t.Helper()
		written[key] = "written " + key
		r.putStored(r.client(h.name), key, written[key])
	}
	store(a, "by-the-release")
	plain := r.backup(a)

	for _, h := range []*host{a, b, c} {
		h.term()
		h.start()
		r.voters(time.Minute, abc...)
		h.awaitHealthy()
		store(h, "after-upgrading-"+h.name)
	}
	a.showsUnprotected(1)

	d := r.replace(c)
	r.leads(d) // which has never stored a backup
	store(d, "after-the-replacement")
	r.backup(d)
	d.showsUnprotected(1)
	r.inEpoch(1, "a", "b", "d")

	wipeAll(a, b, d)
	fresh, names := []*host{r.machine("e", 15), r.machine("f", 16), r.machine("g", 17)}, []string{"e", "f", "g"}
	e := fresh[0]
	r.listStates("a=terminated", "b=terminated", "c=terminated", "d=terminated", "e", "f", "g")
	startAll(fresh...)
	r.voters(time.Minute, names...)
	r.inEpoch(2, names...)
	store(e, "after-the-recovery")
	e.showsUnprotected(1)

	keys := r.makeKeys()
	for _, h := range fresh {
		h.term()
		h.start("--keys", keys, "--tls-convert")
		r.voters(time.Minute, names...)
	}
	e.converted()
	e.showsUnprotected(1) // plain clients are still served
	r.useKeys(keys)
	for _, h := range fresh {
		h.term()
		h.start()
		r.voters(time.Minute, names...)
	}
	store(e, "with-keys")
	e.showsUnprotected(0)
	if made := r.backup(e); made.Encryption == "" || made.Signer == "" {
		t.Errorf("the keys are not used: %+v", made)
	}
	for key, value := range written {
		r.wantValue(r.client(names...), key, value)
	}

	m := r.machine("m", 21)
	restore := append([]string{"restore", "--at", plain.Key, "--to", m.dataDir(), "--initial-cluster", "m=http://" + m.addr + ":2380"}, r.storeFlags(nil)...)
	r.fails(2, "add --backup-allow-unsigned", restore...)
	r.does(append(restore, "--backup-allow-unsigned")...)
	r.keysDir, r.secure = "", nil // the restored etcd has no TLS
	m.runEtcd("m", m.dataDir())
	r.wantValue(r.client("m"), "by-the-release", written["by-the-release"])
}

// TestOpenStorelessClusterUpgraded: a cluster of 0.5.0 needs no --store none, also not to replace a member.
func TestOpenStorelessClusterUpgraded(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	r := newOpenRig(t)
	r.store = ""
	a, b, c := r.formsAsOpenRelease()
	r.put(r.client("a"), "k", "v")
	for _, h := range []*host{a, b, c} {
		h.term()
		h.start()
		r.voters(time.Minute, abc...)
		h.awaitHealthy()
	}
	d := r.replace(c)
	r.wantValue(r.client("d"), "k", "v")
	d.showsUnprotected(1)
}

// TestOpenBackupOnlyUpgraded: an agent of 0.5.0 with --backup-only goes on storing plain backups
// in its bucket. So does a new agent without state.
func TestOpenBackupOnlyUpgraded(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	r := newOpenRig(t)
	a := r.machine("a", 11)
	a.runEtcd("a", a.ownersDir())
	client := r.client("a")
	r.put(client, "k", "before")
	a.program = releasedProgram(t, lastOpenRelease)
	a.backUp()
	r.putStored(client, "k", "by the release")
	a.term()

	a.program = ""
	a.backUp()
	r.putStored(client, "k", "after the upgrade")
	a.obeys("backup", "create")
	a.showsUnprotected(1)
	a.term()

	must(t, os.RemoveAll(a.dataDir()))
	a.backUp()
	r.putStored(client, "k", "by a new agent")
	a.obeys("backup", "create")
	a.showsUnprotected(1)
}
