//go:build integration

package hosts

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	tutorialPage = "start/beside-etcd.md"
	setupPage    = "backup/setup.md"
	k3sPage      = "backup/restore-kubernetes.md"

	setupStore = "s3://my-bucket?region=eu-central-1"
)

// TestTutorial follows the pages in their order beside Debian's etcd: the tutorial, the service and the adoption.
func TestTutorial(t *testing.T) {
	scene(t, func(s *site) {
		a := s.holdingHosts("a")[0]
		a.debianEtcd("")
		a.until("systemctl is-active etcd")
		a.followTutorial()
		a.installBackupOnly()
		first := a.backsUp("as a service")
		a.follow(k3sPage, "backup export", `--at "10m ago"`, "--store '"+s3Store+"'")
		a.dropsFlagTooEarly()
		a.adoptBackedUp()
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
func (h *host) followTutorial() {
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
		case has("stop etcd"):
			h.until("sudo quorate data get shop/price --raw | grep -x 42")
		case has("rm /usr/local/bin/quorate"):
			h.backsUp("restored")
			h.sh("sudo kill -INT $(cat agent.pid)")
			h.until("! test -e /proc/$(cat agent.pid)")
		}
		h.runStep(script, shown)
	}
}

// follow runs the first block of a page that contains the text, as runStep does.
func (h *host) follow(page, text string, replacements ...string) (printed string) {
	h.t.Helper()
	raw, err := os.ReadFile("../../docs/" + page)
	must(h.t, err)
	script, steps := documented(h.t, page, text, replacements...), tutorialStep.FindAllStringSubmatch(string(raw), -1)
	return h.runStep(script, steps[slices.IndexFunc(steps, func(step []string) bool { return strings.Contains(step[1], text) })][2])
}

// runStep runs a page's commands, and answers a question as the page does. If the page shows their output, it must match.
func (h *host) runStep(script, shown string) (printed string) {
	h.t.Helper()
	const question = "[y/N] "
	input := "exec 2>&1\n"
	if strings.Contains(shown, question+"y\n") {
		input, shown = "exec 2>&1 <<<y\n", strings.Replace(shown, question+"y\n", question, 1) // only a terminal echoes the answer
	}
	printed = h.sh(input + script)
	h.t.Logf("%s$ %s\n%s", h.name, strings.TrimSpace(script), printed)
	if shown != "" && !sample(shown).MatchString(withoutNumbers(printed)) {
		h.t.Errorf("the page shows other output for `%s`:\n%s", script, shown)
	}
	return printed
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
	h.installPackage()
	h.startBackupOnly()
	h.want("sudo journalctl -q -u quorate -p err", "")
}

// installPackage also gives the service the store's credentials.
func (h *host) installPackage() {
	h.write("/home/op/credentials", credentials)
	h.sh("sudo dpkg -i /dist/" + artifact(".deb") + "; sudo install -m600 credentials /etc/quorate/environment")
}

// startBackupOnly runs the page's command. Status is healthy as soon as that has returned.
func (h *host) startBackupOnly() {
	keys := "/etc/quorate/keys"
	if _, err := h.try("sudo test -e " + keys); err != nil { // else the test has made keys on the member
		keys = "keys"
		h.getKeys(keys)
	}
	h.t.Log(h.sh(setupCommand(h.t, "--keys "+keys+" --yes")))
	h.sh("sudo quorate status")
}

// setupCommand returns the page's command with the scene's store, and other flags.
func setupCommand(t *testing.T, flags string) string {
	return strings.TrimSpace(documented(t, setupPage, "backup setup", setupStore, s3Store, "--keys keys", flags))
}

// enableByHand sets the packaged service up as the manual of 0.5.0 says.
func (h *host) enableByHand() {
	h.getKeys("quorate-keys")
	h.write("/etc/systemd/system/quorate.service.d/user.conf", "[Service]\nUser=etcd\nGroup=\nCapabilityBoundingSet=CAP_SYS_PTRACE CAP_DAC_READ_SEARCH\n")
	h.sh(`sudo mv -T quorate-keys /etc/quorate/keys; sudo chown -R etcd: /etc/quorate/keys /var/lib/quorate
		printf '%s\n' 'backup-only: true' 'store: ` + s3Store + `' 'keys: /etc/quorate/keys' | sudo tee -a /etc/quorate/config.yaml
		sudo systemctl daemon-reload; sudo systemctl enable --now quorate`)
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
	h.sh("sudo sed -i.before -e /^backup-only/d -e s/^keys:/backup-key-dir:/ /etc/quorate/config.yaml; sudo systemctl restart quorate")
	h.until("! sudo quorate status -o json >status; cat status; jq -e '.code == \"cannot_start\"' status; grep 'only backs it up.*/var/lib/etcd.*ReadWritePaths' status")
	h.t.Log(h.sh("! sudo quorate status"))
	h.backsUp("not adopted")
	h.want("systemctl show quorate -p NRestarts", "NRestarts=0")
	h.sh("sudo mv /etc/quorate/config.yaml.before /etc/quorate/config.yaml")
}

// adoptBackedUp follows the pages up to the step that stops the old etcd.
func (h *host) adoptBackedUp() {
	h.sh(documented(h.t, handRunPage, "/^backup-only/d"))
	h.until("sudo quorate status >status || { cat status; false; }; grep 'not started by quorate' status")
}
