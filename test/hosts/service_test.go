//go:build integration && long

package hosts

import (
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/config/envfile"
)

const (
	onlyA      = "peers: a=10.0.0.1\nsize: 1\n"
	alone      = onlyA + keysSetting + "store: none\n"
	shareStore = "store: file:///srv/backups\n"
	leftOver   = "ps -o pid=,args= -u quorate || true"
)

// allowShare applies the override of docs/start/install.md, as `systemctl edit` would.
func (h *host) allowShare() {
	h.write("/etc/systemd/system/quorate.service.d/override.conf", documented(h.t, "start/install.md", "ReadWritePaths"))
}

// TestDebRefusal: the package makes no keys. The service says what a new cluster lacks, tries again
// only slowly, and starts once it has the settings.
func TestDebRefusal(t *testing.T) {
	scene(t, func(s *site) {
		a := s.hosts("a")[0]
		a.installDeb(onlyA, "")
		a.want("sudo find /etc/quorate /var/lib/quorate -name '*.key' ! -path '/etc/quorate/keys/*'", "")
		const status = "(sudo systemctl status --full quorate || true) | tee shown | "
		a.until(status + "grep 'store: not given' || { cat shown; false; }")
		a.sh("echo 'store: " + s3Store + "' | sudo tee -a /etc/quorate/config.yaml")
		a.until("test $(systemctl show -p NRestarts --value quorate) -ge 5")
		a.until(status + "grep 'keys: not given' || { cat shown; false; }")
		contains(t, a.sh("cat shown"), "quorate keygen keys", "--insecure", "status=2")
		a.sh(`sudo journalctl -u quorate -o short-unix | awk '/Started/ { gap = $1 - last; last = $1 } END { print gap; exit gap < 14 }'`)
		a.want("ss -Hltn | grep -cE ':23(79|80) ' || true", "0")

		a.sh("echo '" + keysSetting + "' | sudo tee -a /etc/quorate/config.yaml; sudo timeout 10 systemctl start quorate")
		healthy(a)
	})
}

// TestLateCredentials: the agent has started before its credentials were there.
func TestLateCredentials(t *testing.T) {
	scene(t, func(s *site) {
		a := s.hosts("a")[0]
		a.installDeb(onlyA+"store: "+s3Store+"\n"+keysSetting, "sudo rm /etc/quorate/environment")
		a.until("(sudo quorate status || true) | grep ledger_unread")
		a.sh("sudo install -m600 credentials /etc/quorate/environment")
		a.until("(sudo quorate doctor || true) | grep 'no-go.*restart it'")
		a.sh("sudo systemctl restart quorate")
		healthy(a)
		a.sh("sudo quorate doctor")
	})
}

// TestStopAfterACrash: etcd outlives its agent's crash, but not a stop of the service.
func TestStopAfterACrash(t *testing.T) {
	scene(t, func(s *site) {
		a := s.hosts("a")[0]
		a.installDeb(alone, "")
		healthy(a)
		etcd := a.sh("echo " + etcdPID)
		for _, then := range []string{"", "; sudo systemctl restart quorate"} {
			a.sh("sudo kill -9 " + agentPID + then)
			healthy(a)
			a.want("echo "+etcdPID, etcd)
		}

		// The agent cannot come back, so each stop finds it dead.
		crash := "echo 'no-such-key: 1' | sudo tee -a /etc/quorate/config.yaml >/dev/null; sudo kill -9 " + agentPID + "\n"
		repair := "sudo sed -i /no-such-key/d /etc/quorate/config.yaml; sudo systemctl start quorate"
		a.sh(crash)
		a.until("sudo journalctl -u quorate -p err -o cat | grep no-such-key")
		a.want("ps -o pid= -p "+etcd+" | xargs", etcd)
		a.sh("sudo systemctl stop quorate")
		a.until("test -z \"$(" + leftOver + ")\"")
		contains(t, a.sh("sudo journalctl -o cat _PID="+etcd), "closed etcd server")

		a.sh(repair)
		healthy(a)
		a.want(crash+"sudo systemctl stop quorate; "+leftOver, "")

		// A stop during RestartSec, which is made long enough to hit.
		a.write("/etc/systemd/system/quorate.service.d/slow.conf", "[Service]\nRestartSec=1h\n")
		a.sh("sudo systemctl daemon-reload; " + repair)
		healthy(a)
		a.sh(crash)
		a.until("systemctl show -p SubState quorate | grep auto-restart")
		a.sh("sudo systemctl stop quorate")
		a.until("test -z \"$(" + leftOver + ")\"")
	})
}

// TestRemoveAndPurge: the service stays enabled for a reinstall, and the data always stays.
func TestRemoveAndPurge(t *testing.T) {
	scene(t, func(s *site) {
		a := s.hosts("a")[0]
		a.installDeb(alone, "")
		healthy(a)
		a.sh("sudo apt remove -y quorate")
		a.want(leftOver, "")
		a.sh("sudo apt install ./quorate_*.deb")
		a.want("systemctl is-enabled quorate; systemctl is-active quorate || true", "enabled\ninactive")
		a.sh("sudo systemctl start quorate")
		healthy(a)

		a.sh("sudo kill -9 " + agentPID + "; sudo apt purge -y quorate")
		a.until("test -z \"$(" + leftOver + ")\"")
		a.want("sudo find /etc /usr/bin /usr/lib/systemd -name 'quorate*' ! -path /etc/quorate; ls /etc/quorate", "environment\nkeys")
		a.sh("sudo test -s /var/lib/quorate/etcd/member/snap/db")

		// The example configuration asks for peers. Another service of the same name is not the package's to stop.
		contains(t, a.sh("sudo apt install ./quorate_*.deb >/dev/null; ! quorate run"), "peers")
		a.write("/etc/systemd/system/quorate.service", "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n")
		a.sh("sudo systemctl enable --now quorate; sudo apt purge -y quorate")
		a.want("systemctl is-enabled quorate; systemctl is-active quorate", "enabled\nactive")
	})
}

// TestUpgradeWithoutRestart: until it restarts, an agent starts the etcd of its own binary.
func TestUpgradeWithoutRestart(t *testing.T) {
	scene(t, func(s *site) {
		a := s.hosts("a")[0]
		a.installDeb(alone, "")
		healthy(a)
		a.sh("sudo apt install " + s.newerDeb())
		old := a.sh("echo " + etcdPID)
		a.sh("sudo kill -9 " + old)
		a.until("test " + etcdPID + " != " + old)
		healthy(a)
		a.want("sudo readlink /proc/"+etcdPID+"/exe | grep -c deleted; ps -o comm= -p "+etcdPID, "1\nquorate")
	})
}

// TestSharedDirectory: hosts with different users share a store, which root's doctor has seen first.
func TestSharedDirectory(t *testing.T) {
	scene(t, func(s *site) {
		all := s.hosts("a", "b", "c")
		all[1].sh("sudo useradd --system prometheus")
		for _, h := range all {
			h.allowShare()
			h.installDeb("peers: "+peers+"\n"+shareStore+keysSetting, "sudo quorate doctor")
			h.want("id -u quorate; id -g quorate", "2379\n2379")
		}
		healthy(all...)
		all[1].commandsWork("sudo quorate")
		all[0].want("sudo find /srv/backups -mindepth 1 ! -user quorate 2>/dev/null || true", "")
	})
}

// TestDoctorAndTLS: root's doctor finds files that the service cannot read, and commands work under TLS.
// Another user has the preferred ID.
func TestDoctorAndTLS(t *testing.T) {
	scene(t, func(s *site) {
		a := s.hosts("a")[0]
		a.sh("sudo useradd --uid 2379 other")
		a.installDeb(onlyA+keysSetting+"store: "+s3Store+"\n", `sudo quorate doctor
			sudo chown -R root: /etc/quorate/keys # as after a copy from another node
			if sudo quorate doctor >verdict; then cat verdict; exit 1; fi
			sudo chown -R quorate /etc/quorate/keys; sudo quorate doctor`)
		contains(t, a.sh("cat verdict"), "/etc/quorate/keys/ca.crt: permission denied", "`sudo chown -R quorate /etc/quorate/keys`", "no-go")
		healthy(a)
		a.commandsWork("sudo quorate")
		a.sh("sudo systemctl stop quorate; sudo quorate backup verify")
		a.want("sudo quorate ready >/dev/null || echo $?", "1")
	})
}

// TestEnvironmentFile: commands read the service's variables as systemd does.
func TestEnvironmentFile(t *testing.T) {
	scene(t, func(s *site) {
		text, err := os.ReadFile("../../internal/config/envfile/testdata/environment")
		must(t, err)
		a := s.hosts("a")[0]
		a.write("/etc/variables", string(text))
		got := map[string]string{}
		for entry := range strings.SplitSeq(a.sh("sudo systemd-run --quiet --pipe -p EnvironmentFile=/etc/variables env -0"), "\x00") {
			if name, value, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "T_") {
				got[name] = value
			}
		}
		if want, _ := envfile.Parse(string(text)); len(got) == 0 || !maps.Equal(got, want) {
			t.Errorf("systemd reads %q\nquorate reads %q", got, want)
		}
	})
}
