//go:build integration && long

package hosts

import (
	"strings"
	"testing"
)

// encrypts waits until the service stores encrypted backups, with keys that only its user can read.
func (h *host) encrypts(user, value string) {
	h.t.Helper()
	h.until("sudo quorate ready")
	h.backsUp(value)
	h.until("sudo quorate backup verify >verified; tail -n 5 verified; grep -w encrypted verified")
	h.want("sudo stat -c '%U %a' /etc/quorate /etc/quorate/keys/{,identity.txt,sign.pem}", strings.ReplaceAll("root 755\nU 700\nU 600\nU 600", "U", user))
}

// TestKeysAndCredentials: the service beside Debian's etcd gets its keys in either order, and errors
// about keys and credentials give advice that works.
func TestKeysAndCredentials(t *testing.T) {
	scene(t, func(s *site) {
		a := s.holdingHosts("a")[0]
		a.debianEtcd("")
		a.until("systemctl is-active etcd")
		deb := "/dist/" + artifact(".deb")
		a.sh("dpkg-deb --fsys-tarfile " + deb + " | tar x --strip-components 3 ./usr/bin/quorate; sudo mv quorate /usr/local/bin/")
		a.sh("sudo quorate backup keygen /etc/quorate/keys")
		a.installBackupOnly()
		a.encrypts("etcd", "keys before the package")

		t.Log(a.sh("sudo mv /etc/quorate/keys /etc/quorate/old\n" + documented(t, backupsPage, "keygen", "setup --keys", "setup --yes --cluster second --keys")))
		a.encrypts("etcd", "keys after the package")

		a.sh("sudo chown -R root: /etc/quorate/keys; sudo systemctl restart quorate")
		const refusal = "sudo journalctl -u quorate -o cat | grep 'user etcd cannot use /etc/quorate/keys' >refusal; head -n 1 refusal"
		a.until(refusal)
		t.Log(a.sh(refusal))
		a.sh(advised(t, a.sh(refusal), "sudo chown [^`]+")[0])
		a.encrypts("etcd", "keys from another member")

		a.followsCredentialsAdvice()
	})
}

// followsCredentialsAdvice relies on the scene's network, from which no metadata service can be reached.
func (h *host) followsCredentialsAdvice() {
	const where, store = "/etc/quorate/environment", " --store '" + s3Store + "'"
	const exported = "set -a; . ./credentials; "
	h.sh("sudo truncate -s0 " + where + "; sudo systemctl restart quorate")
	h.until("(sudo quorate status || true) | tee status | grep " + where + " || { cat status; false; }")
	h.t.Log(h.sh("cat status; sudo systemctl stop quorate"))
	for command, variable := range map[string]string{
		"backup list":           "AWS_ACCESS_KEY_ID",
		"restore --to restored": "AWS_ACCESS_KEY_ID",
		"doctor":                "AWS_ACCESS_KEY_ID",
		"run --backup-only --store s3://my-bucket":                "AWS_REGION",
		"backup list --store gs://other":                          "GOOGLE_APPLICATION_CREDENTIALS",
		"backup list --store azblob://other":                      "AZURE_STORAGE_ACCOUNT",
		"backup list --store azblob://other?storage_account=acct": "AZURE_STORAGE_KEY",
	} {
		refusal := h.sh(exported + "! sudo quorate " + command)
		h.t.Logf("$ %s\n%s", command, refusal)
		contains(h.t, refusal, where, "sudo -E", variable)
	}

	sudo := advised(h.t, h.sh(exported+"! sudo quorate backup list"), "sudo -E[^`]+")[0]
	sudo = exported + strings.TrimSuffix(sudo, "…")
	h.sh(sudo + "backup verify")
	h.sh(sudo + "run --backup-only --keys /etc/quorate/keys --data-dir /var/lib/trial --cluster trial" + store + " </dev/null &>agent.log & echo $! >agent.pid")
	h.until("cat agent.log; grep 'restore test passed' agent.log")
	h.sh("sudo kill -INT $(cat agent.pid)")
	h.until("! test -e /proc/$(cat agent.pid)")

	h.sh("sudo install -m600 credentials " + where + "; sudo quorate backup list; sudo quorate backup list --cluster second" + store + "; sudo quorate restore --to restored")
	h.sh("sudo systemctl start quorate")
	h.encrypts("etcd", "credentials are back")
}

// TestKeysBeforeThePackage: a service that runs etcd itself gets the keys that root made before its user existed.
func TestKeysBeforeThePackage(t *testing.T) {
	scene(t, func(s *site) {
		a := s.hosts("a")[0]
		a.sh("dpkg-deb --fsys-tarfile /dist/" + artifact(".deb") + " | tar x --strip-components 3 ./usr/bin/quorate")
		a.sh("sudo sh -c 'umask 077; ./quorate keygen /etc/quorate/keys'")
		a.installPackage()
		a.write("/etc/quorate/config.yaml", onlyA+keysSetting+"store: "+s3Store+"\n")
		a.sh("sudo systemctl enable --now quorate")
		a.encrypts("quorate", "keys before the package")
	})
}

// TestDiskLostBeforeConfiguring: an operator who has ignored the warning gets back by the error's advice.
func TestDiskLostBeforeConfiguring(t *testing.T) {
	scene(t, func(s *site) {
		a := s.holdingHosts("a")[0]
		a.debianEtcd("")
		a.until("systemctl is-active etcd")
		a.installBackupOnly()
		a.backsUp("backed up")
		a.adoptBackedUp()
		a.sh(documented(t, handRunPage, "systemctl mask"))
		a.runsKept("3.4")
		a.backsUp("adopted")
		a.loseDisk()
		const refusal = "sudo journalctl -u quorate -o cat | grep 'peers: not given' >refusal; head -n 1 refusal"
		a.until(refusal)
		t.Log(a.sh(refusal))
		line := strings.Replace(advised(t, a.sh(refusal), "peers: [^`]+")[0], "NAME=HOST", "a=localhost", 1)
		a.sh("echo '" + line + "' | sudo tee -a /etc/quorate/config.yaml")
		a.recovers("adopted")
	})
}
