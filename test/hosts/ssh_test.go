//go:build integration && long

package hosts

import (
	"strings"
	"testing"
)

// unpack is a script that leaves the release's binary in ./bin.
func unpack() string {
	return "mkdir bin; tar -xzf /dist/" + artifact(".tar.gz") + " -C bin quorate\n"
}

// workstation boots the host from which an operator deploys.
func (s *site) workstation() *host {
	w := s.hosts("w")[0]
	w.write("/home/op/key", s.run("cat", s.dir+"/key")+"\n")
	w.sh(unpack() + "sudo install bin/quorate /usr/local/bin/; sudo chown -R op .ssh; install -m600 key .ssh/id_ed25519; echo 'User root' >.ssh/config")
	return w
}

// deployment returns the first example of docs/deploy/ssh.md, with more flags for deploy.
func deployment(t *testing.T, flags string) string {
	return "export AWS_REGION=eu-central-1 " + strings.ReplaceAll(credentials, "\n", " ") +
		"\n" + documented(t, "deploy/ssh.md", "ssh deploy", "s3://my-bucket?prefix=etcd", s3Store, "--accept-new", "--accept-new "+flags)
}

// TestSSH: a cluster is deployed, survives its leader's reboot, gets a new binary, rejects a broken one and is destroyed.
func TestSSH(t *testing.T) {
	scene(t, func(s *site) {
		all, w := s.hosts("a", "b", "c"), s.workstation()
		a := all[0]
		contains(t, w.sh(deployment(t, "")), "voters 3/3 healthy")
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

// TestSSHWithTLS: commands on a host need no flags under TLS either.
func TestSSHWithTLS(t *testing.T) {
	scene(t, func(s *site) {
		all, w := s.hosts("a", "b", "c"), s.workstation()
		w.sh("quorate tls init ca\n" + strings.Split(deployment(t, "--tls-dir ca"), "quorate ssh status")[0])
		healthy(all...)
		all[1].commandsWork("sudo quorate")
		all[1].commandsWork("sudo /opt/quorate/current/ask")
	})
}
