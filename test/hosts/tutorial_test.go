//go:build integration

package hosts

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

const (
	tutorialPage   = "start/beside-etcd.md"
	backupOnlyPage = "deploy/backup-only.md"
)

// TestTutorial follows the pages in their order beside Debian's etcd: the tutorial, the service and the adoption.
func TestTutorial(t *testing.T) {
	scene(t, func(s *site) {
		a := s.holdingHosts("a")[0]
		a.debianEtcd("")
		a.until("systemctl is-active etcd")
		first := a.followTutorial()
		a.sh(documented(t, handRunPage, "systemctl mask"))
		a.runsKept("3.4")
		a.backsUp("adopted")
		a.want("sudo quorate data get marker --raw --at "+first+" 2>/dev/null", "as a service")
		a.want("sudo quorate etcdctl get shop/price --print-value-only", "42")
		a.sh("sudo quorate restore --to restored")
		a.configureAdopted()
		a.survivesLostDisk()
	})
}

// tutorialStep matches a block of commands, and the output that follows it.
var tutorialStep = regexp.MustCompile("(?s)```sh\n(.*?)```\n(?:\n```text\n(.*?)```)?")

// followTutorial runs every block of the page. It waits where a reader is slower than the agent.
// It returns the revision of a write that the service backed up before the adoption.
func (h *host) followTutorial() (revision string) {
	page, err := os.ReadFile("../../docs/" + tutorialPage)
	must(h.t, err)
	for _, step := range tutorialStep.FindAllStringSubmatch(string(page), -1) {
		script, shown := strings.TrimSpace(step[1]), step[2]
		switch has := func(text string) bool { return strings.Contains(script, text) }; {
		case has("make build"):
			script = strings.Replace(script, "make build", "dpkg-deb --fsys-tarfile /dist/"+artifact(".deb")+" | tar x --strip-components 2 ./usr/bin/quorate", 1)
		case has("quorate run"):
			script += " </dev/null &>agent.log & echo $! >agent.pid"
		case has("quorate status"):
			h.until("cat agent.log; grep 'restore test passed' agent.log")
			h.until("sudo quorate status | tee status; grep '^backups ok' status")
		case has("quorate data log"):
			h.until(script + " | grep delete")
		case has("quorate rewind"):
			script, shown = "echo y | "+script, strings.Replace(shown, "[y/N] y\n", "[y/N] ", 1) // only a terminal echoes the answer
		case has("stop etcd"):
			h.until("sudo quorate data get shop/price --raw | grep -x 42")
		case has("user.conf"):
			h.backsUp("restored")
			h.sh("sudo kill -INT $(cat agent.pid)")
			h.until("! test -e /proc/$(cat agent.pid)")
			h.installBackupOnly()
			revision = h.backsUp("as a service")
			h.sh(documented(h.t, backupOnlyPage, "backup export", "s3://my-bucket", "'"+s3Store+"'"))
			continue
		case has("adopt.conf"):
			h.dropsFlagTooEarly()
			h.adoptBackedUp()
			continue
		}
		printed := h.sh("exec 2>&1\n" + script)
		h.t.Logf("$ %s\n%s", script, printed)
		if shown != "" && !sample(shown).MatchString(withoutNumbers(printed)) {
			h.t.Errorf("%s shows other output for `%s`:\n%s", tutorialPage, script, shown)
		}
	}
	return revision
}

// number matches a word with a digit in it, such as a time, a duration or an ID, with the unit of a size.
var number = regexp.MustCompile(`[\w.]*\d[\wµ.]*( (B|[KMG]iB)\b)?`)

// withoutNumbers also drops the alignment, which depends on them.
func withoutNumbers(text string) string {
	return strings.Join(strings.Fields(number.ReplaceAllString(text, "N")), " ")
}

// sample matches the whole of an output. The page marks what it leaves out with "…".
func sample(shown string) *regexp.Regexp {
	gap := regexp.MustCompile(` ?… ?`)
	return regexp.MustCompile("^" + gap.ReplaceAllString(regexp.QuoteMeta(withoutNumbers(shown)), ".*") + "$")
}

func (h *host) installBackupOnly() {
	h.write("/home/op/credentials", credentials)
	h.sh("sudo dpkg -i /dist/" + artifact(".deb") + "; sudo install -m600 credentials /etc/quorate/environment")
	h.sh(documented(h.t, tutorialPage, "user.conf", "s3://my-bucket", s3Store))
	h.until("sudo quorate status")
	h.want("sudo journalctl -q -u quorate -p err", "")
}

// backsUp writes a value, waits until the store has it, and returns its revision.
func (h *host) backsUp(value string) string {
	h.t.Helper()
	revision := h.sh(fmt.Sprintf("sudo quorate etcdctl put marker %q -w json | jq .header.revision", value))
	h.until(fmt.Sprintf("sudo quorate data get marker --raw | grep -x %q", value))
	return revision
}

// dropsFlagTooEarly restarts the service without backup-only, while etcd's directory is still read-only.
func (h *host) dropsFlagTooEarly() {
	h.sh("sudo sed -i.before /^backup-only/d /etc/quorate/config.yaml; sudo systemctl restart quorate")
	h.until("! sudo quorate status -o json >status; cat status; jq -e '.code == \"cannot_start\"' status; grep 'only backs it up.*/var/lib/etcd.*ReadWritePaths' status")
	h.t.Log(h.sh("! sudo quorate status"))
	h.backsUp("not adopted")
	h.want("systemctl show quorate -p NRestarts", "NRestarts=0")
	h.sh("sudo mv /etc/quorate/config.yaml.before /etc/quorate/config.yaml")
}

// adoptBackedUp follows the pages up to the step that stops the old etcd.
func (h *host) adoptBackedUp() {
	h.sh(documented(h.t, tutorialPage, "adopt.conf"))
	h.until("sudo quorate status >status || { cat status; false; }; grep 'not started by quorate' status")
}
