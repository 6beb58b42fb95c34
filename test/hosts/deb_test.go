//go:build integration

package hosts

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/systemdtest"
)

// TestDeb is the short scene: three hosts install the package, their leader reboots, and all upgrade.
// Then all are lost, and new ones are installed in the same way.
func TestDeb(t *testing.T) {
	scene(t, func(s *site) {
		all := s.hosts("a", "b", "c")
		install := func() {
			for _, h := range all {
				h.installDeb("peers: "+peers+"\nstore: "+s3Store+"\n"+keysSetting, "")
			}
		}
		install()
		healthy(all...)
		s.tls = s.clientTLS(s.keys())
		a := all[0]
		systemdtest.Verify(t, a.sh("cat /usr/lib/systemd/system/quorate.service"), "/usr/bin/quorate")
		a.want("cd /usr/share; grep -L quorate bash-completion/completions/quorate zsh/vendor-completions/_quorate fish/vendor_completions.d/quorate.fish", "")
		a.want("ps -o user= -p "+agentPID, "quorate")
		a.commandsWork("sudo quorate")
		contains(t, a.sh("! quorate backup verify"), "use sudo")
		a.sh("grep -x '#" + strings.TrimSpace(keysSetting) + "' /etc/quorate/config.yaml")
		a.want("sudo journalctl -u quorate -p warning -o cat | grep -c level=INFO || true", "0")

		newer := s.newerDeb()
		s.underWrites(all, func() {
			s.rebootLeader(all)
			for _, h := range all {
				const untouched = "echo " + agentPID + "; cat /etc/quorate/config.yaml"
				before := h.sh(untouched)
				h.sh("sudo apt install " + newer)
				h.want(untouched, before)
				h.sh("sudo systemctl restart quorate")
				h.until("sudo quorate ready; sudo quorate status")
				h.want("sudo readlink /proc/"+agentPID+"/exe /proc/"+etcdPID+"/exe", "/usr/bin/quorate\n/usr/bin/quorate")
			}
		})

		s.isProtected(all, func() []*host {
			for _, h := range all {
				h.renew()
			}
			boot(all...)
			install()
			return all
		})
		contains(t, a.sh("! quorate backup verify --backup-key-dir none"), "run this with sudo") // for the store's credentials
	})
}

// newerDeb returns the path, on any host, of the package with a higher version.
func (s *site) newerDeb() string {
	s.run("sh", "-ec", `cd "$0"; dpkg-deb -R "$`+distVariable+`/$1" newer; sed -i 's/^Version: .*/&.1/' newer/DEBIAN/control
		dpkg-deb -Znone -b newer share/newer.deb; rm -r newer`, s.dir, artifact(".deb"))
	return "/srv/backups/newer.deb"
}
