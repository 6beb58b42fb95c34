//go:build integration

package hosts

import (
	"regexp"
	"strings"
	"testing"
)

const backupsPage = "backup/backups.md"

// advised returns the texts in backquotes that match a pattern.
func advised(t *testing.T, message, pattern string) (all []string) {
	t.Helper()
	for _, m := range regexp.MustCompile("`("+pattern+")`").FindAllStringSubmatch(message, -1) {
		all = append(all, m[1])
	}
	if all == nil {
		t.Fatalf("no advice like %s in:\n%s", pattern, message)
	}
	return all
}

// configureAdopted adds the settings that status and doctor miss after an adoption. Both exit with 0.
func (h *host) configureAdopted() {
	const warning, line = "after losing its disk", "[a-z-]+: [^`]+"
	h.until("sudo quorate status >status; grep ' healthy$' status")
	status := h.sh("grep '" + warning + "' status")
	h.t.Log(status)
	lines := advised(h.t, status, line)
	contains(h.t, h.sh("sudo quorate doctor >verdict || { cat verdict; false; }; grep '^adopted settings *warn' verdict"), lines...)
	h.want("echo '"+strings.Join(lines, "\n")+"' | sudo tee -a /etc/quorate/config.yaml", strings.TrimSpace(documented(h.t, handRunPage, "localhost:2380")))
	h.sh("sudo systemctl restart quorate")
	h.until("sudo quorate status >status; sudo quorate doctor >verdict; ! grep '" + warning + "' status verdict")
}

// survivesLostDisk ends with the same keys, on the same addresses.
func (h *host) survivesLostDisk() {
	h.backsUp("before the loss")
	h.loseDisk()
	h.recovers("before the loss")
	h.want("sudo quorate etcdctl get shop/price --print-value-only", "42")
	h.want("ss -Hltn | grep -E ':23(78|79|80) ' | grep -vc ' 127.0.0.1:' || true", "0")
}

// loseDisk empties the agent's and etcd's directories.
func (h *host) loseDisk() {
	h.sh("sudo systemctl stop quorate; sudo find /var/lib/quorate /var/lib/etcd -mindepth 1 -delete; sudo systemctl start quorate")
}

// recovers waits until etcd serves the last value of backsUp, and its next write is backed up.
func (h *host) recovers(value string) {
	h.until("sudo quorate etcdctl get marker --print-value-only | grep -x '" + value + "' || { sudo quorate status; false; }")
	h.backsUp("after the loss")
}
