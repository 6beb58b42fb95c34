//go:build integration && long

package hosts

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/testutil/quoratebin"
)

// workstation boots the host from which an operator deploys.
func (s *site) workstation() *host {
	w := s.hosts("w")[0]
	w.write("/home/op/key", s.run("cat", s.dir+"/key")+"\n")
	w.sh(unpack() + "sudo install bin/quorate /usr/local/bin/; sudo chown -R op .ssh; install -m600 key .ssh/id_ed25519; echo 'User root' >.ssh/config")
	return w
}

// deployment returns the first example of docs/deploy/ssh.md, with more flags for deploy. It makes the keys only once.
func deployment(t *testing.T, flags string) string {
	return exportCredentials + documented(t, "deploy/ssh.md", "ssh deploy",
		"quorate keygen", "[ -e keys ] || quorate keygen", " --cluster prod", "", "s3://my-bucket", "'"+s3Store+"'", "--accept-new", "--accept-new "+flags)
}

// deploy runs `quorate ssh deploy` with the store's credentials, and wants an exit code.
func (h *host) deploy(code int, flags string) string {
	h.t.Helper()
	out := h.sh(exportCredentials + "quorate ssh deploy --accept-new --env AWS_REGION,AWS_ACCESS_KEY_ID,AWS_SECRET_ACCESS_KEY " + flags + " && echo exit code 0 || echo exit code $?")
	h.t.Logf("ssh deploy %s:\n%s", flags, out)
	contains(h.t, out, fmt.Sprint("exit code ", code))
	return out
}

// TestSSH: a cluster is deployed, survives its leader's reboot, gets a new binary, rejects a broken one and is destroyed.
func TestSSH(t *testing.T) {
	scene(t, func(s *site) {
		all, w := s.hosts("a", "b", "c"), s.workstation()
		a := all[0]
		contains(t, w.sh(deployment(t, "")), "voters 3/3 healthy")
		s.tls = s.clientTLS(w.root + "/home/op/keys")
		a.want("id -u quorate; id -g quorate", "2379\n2379")
		a.commandsWork("sudo quorate")
		a.commandsWork("sudo /opt/quorate/current/ask")
		contains(t, w.sh(deployment(t, "")), "nothing to do")

		sum := w.sh("cp bin/quorate newer; echo >>newer; sha256sum newer | cut -d' ' -f1")
		for _, h := range all { // it passes the start-up checks, which do not see systemd's restrictions
			h.sh(`printf '#!/bin/sh\ngrep -q "^NoNewPrivs:.0" /proc/self/status && exec /opt/quorate/current/quorate etcd "$@"\n' | sudo tee /usr/local/bin/unconfined-etcd
sudo chmod 0755 /usr/local/bin/unconfined-etcd`)
		}
		s.underWrites(all, func() {
			s.rebootLeader(all)
			w.sh(deployment(t, "--binary newer"))
			out, err := w.try(deployment(t, "--binary newer --etcd /usr/bin/false"))
			if err == nil {
				t.Fatalf("a release that cannot start was deployed:\n%s", out)
			}
			contains(t, out, "no-go: a: ", "/usr/bin/false", "nothing was changed on any host")
			if out, err = w.try(deployment(t, "--binary newer --etcd /usr/local/bin/unconfined-etcd")); err == nil {
				t.Fatalf("a release that cannot start under systemd was deployed:\n%s", out)
			}
			contains(t, out, "its service keeps exiting", "unconfined-etcd", "rolled back to release")
			healthy(all...)
		})
		for _, h := range all {
			h.want("sudo readlink /proc/"+agentPID+"/exe", "/opt/quorate/bin/"+sum)
		}

		w.sh("quorate ssh destroy --yes --data --hosts " + peers)
		for _, h := range all {
			h.want("set +e; pgrep -f '^/opt/quorate'; ls -d /opt/quorate /var/lib/quorate /usr/local/bin/quorate 2>/dev/null; grep ^quorate: /etc/passwd /etc/group; true", "")
		}
	})
}

const withBucket = " --store '" + s3Store + "'"

// TestSSHKeepsProtection: an unprotected new cluster leaves nothing on the host. Once it has keys, only the value none takes any away.
func TestSSHKeepsProtection(t *testing.T) {
	scene(t, func(s *site) {
		a, w := s.hosts("a")[0], s.workstation()
		w.sh("quorate keygen keys; quorate keygen other")
		const one = "--hosts a=10.0.0.1 --size 1 "
		for flags, refusal := range map[string]string{
			withBucket:                               "keys: not given, so anyone could control this cluster and read its backups",
			"--tls-dir keys" + withBucket:            "keys: not given, so anyone who can read the store",
			"--backup-key-dir keys" + withBucket:     "keys: not given, so anyone could control this cluster",
			"--store none":                           "quorate keygen keys",
			"--keys keys":                            "store: not given",
			"--insecure":                             "--store none",
			"--keys keys --tls-convert" + withBucket: "needs no conversion",
		} {
			contains(t, w.deploy(2, one+flags), refusal)
			a.want("set +e; ls -d /opt/quorate /var/lib/quorate 2>/dev/null; id -u quorate 2>/dev/null; true", "")
		}
		if stored := s.bucket.Keys(""); len(stored) > 0 {
			t.Errorf("the refusals have left %q", stored)
		}

		w.deploy(0, one+"--tls-dir keys --backup-key-dir keys"+withBucket)
		a.until("sudo quorate backup create")
		contains(t, w.deploy(0, one+"--keys keys"+withBucket), "nothing to do")
		otherStore := strings.Replace(s3Store, "prefix=etcd", "prefix=other", 1)
		const installed = "readlink /opt/quorate/current; sudo ls /opt/quorate/current/files; echo " + agentPID
		before := a.sh(installed)
		for flags, refusal := range map[string]string{
			withBucket:                                          "give the cluster's --keys again",
			"--insecure" + withBucket:                           "give the cluster's --keys again",
			"--tls-dir keys" + withBucket:                       "has backup-key-dir, but",
			"--backup-key-dir keys" + withBucket:                "has tls-dir, but",
			"--keys keys":                                       "has store, but",
			"--keys other" + withBucket:                         "the CA is not the cluster's",
			"--keys keys --backup-key-dir other" + withBucket:   "the backup keys are not those on the hosts",
			"--keys keys --cluster other" + withBucket:          "give --cluster quorate",
			"--keys keys --store '" + otherStore + "'":          "add --drop store",
			"--tls-dir keys --drop backup-key-dir" + withBucket: "no-go: a: ",
			"--backup-key-dir keys --drop tls-dir" + withBucket: "no-go: a: ",
		} {
			contains(t, w.deploy(1, one+flags), refusal, "nothing was changed on any host")
			a.want(installed, before)
		}

		w.deploy(0, one+"--keys keys --backup-recipient none"+withBucket)
		s.tls = s.clientTLS(w.root + "/home/op/keys")
		s.storeSecrets([]*host{a})
		if s.shownInBucket() == nil {
			t.Error("backups are still encrypted")
		}
	})
}

// TestSSHHeartbeat: a deployment succeeds only once the monitor has accepted a heartbeat, also when nothing changes.
func TestSSHHeartbeat(t *testing.T) {
	scene(t, func(s *site) {
		var accepted atomic.Int64
		s.serve(8000, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Path != "/T0KEN-right" {
				http.NotFound(w, q)
				return
			}
			accepted.Add(1)
		}), nil)
		s.hosts("a")
		w := s.workstation()
		w.sh("quorate keygen keys")
		const flags = "--hosts a=10.0.0.1 --size 1 --keys keys" + withBucket + " --heartbeat-url http://" + gateway + ":8000/T0KEN-"
		for range 2 {
			out := w.deploy(1, flags+"wrong")
			if contains(t, out, "status 404"); strings.Contains(out, "T0KEN") {
				t.Error("the output has the address")
			}
		}
		if w.deploy(0, flags+"right"); accepted.Load() == 0 {
			t.Error("the deployment succeeded before any heartbeat")
		}
		contains(t, w.deploy(0, flags+"right"), "nothing to do")
	})
}

// TestSSHOpenCluster: the command that made an open cluster with 0.5.0 upgrades it, and replaces one
// host and then all. The steps of the page then protect it.
func TestSSHOpenCluster(t *testing.T) {
	released, err := quoratebin.Released("5d07c52")
	must(t, err)
	scene(t, func(s *site) {
		all, w := s.hosts("a", "b", "c"), s.workstation()
		s.run("install", released, w.root+"/usr/local/bin/quorate")
		w.deploy(0, "--hosts "+peers+withBucket)
		w.sh("sudo install bin/quorate /usr/local/bin/")
		s.underWrites(all, func() { contains(t, w.deploy(0, "--hosts "+peers+withBucket), "restart (changed binary") })

		all[2].powerOff()
		all[2] = s.hosts("d")[0]
		contains(t, w.deploy(0, "--hosts a=10.0.0.1,b=10.0.0.2,c=10.0.0.4"+withBucket), "voters 3/3 healthy")

		// The checks of isProtected find what is open.
		s.storeSecrets(all)
		open := strings.Join(s.openPorts(all), " ")
		for _, h := range all {
			contains(t, open, h.addr+":2378/", h.addr+":2379/", h.addr+":2380/")
		}
		contains(t, strings.Join(s.shownInBucket(), "\n"), "/backups/", "/log/")

		const unchanged = "--hosts a=10.0.0.5,b=10.0.0.6,c=10.0.0.7" + withBucket
		all = s.outlivesMachines(all, func() []*host {
			others := s.hosts("e", "f", "g")
			contains(t, w.deploy(1, unchanged), "give another --cluster", "add --gone a,b,c")
			contains(t, w.deploy(0, unchanged+" --gone a,b,c"), "plan: restore cluster quorate", "declared lost")
			return others
		})

		w.sh("quorate keygen keys")
		s.underWrites(all, func() { contains(t, w.deploy(0, unchanged+" --keys keys --tls-convert"), "stage clients") })
		s.tls = s.clientTLS(w.root + "/home/op/keys")
		s.underWrites(all, func() { w.deploy(0, unchanged+" --keys keys --drop tls-convert") })
		if open := s.openPorts(all); open != nil {
			t.Errorf("still open: %q", open)
		}
		all[0].until("sudo quorate backup prune --unencrypted --yes")
		if shown := s.shownInBucket(); shown != nil {
			t.Errorf("still unencrypted: %q", shown)
		}
	})
}
