package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/docs"
)

func TestManual(t *testing.T) {
	for _, c := range []struct{ words, want, not string }{
		{"", "\nIn an outage\n  runbook ", " peers "},
		{"tls", "## Renew a certificate", "Moved"},
		{"../configure/tls.md", "## Renew a certificate", "Moved"},
		{"./docs/Runbook.md#No quorum", "quorate recover --lost b,c", "# Runbook"},
		{"concepts", "# Concepts", "# Runbook"},
		{"runbook", "## No quorum", "# Concepts"},
		{"reference/cli.md", "## quorate run", "# Runbook"},
		{"docs/runbook.md#no-quorum", "quorate recover --lost b,c", "# Runbook"},
		{"runbook#find-by-message", "## Find by message", "## No quorum"},
		{"rare-incidents#two-clusters", "# Two clusters\n", "# Runbook"},
		{"NO_LEADER", "no_leader", "quorate manual"},
		{"Encryption", "quorate manual backup/backups#encryption\n", "# "},
		{"helm uninstall", "undelete", "# Runbook"},
		{"lost quorum", "quorate manual backup/recover", "# Runbook"},
		{"[data_usable]", "starting etcd on the existing data", "# "},
		{"codes#epoch_check", "This stops etcd", "# "},
		{"etcd", "These are the best 12 of ", "# "},
		{"[voters_unhealthy]", "From Codes (reference/codes):\n\n### `voters_unhealthy`", "no_leader"},
		{"Error: context deadline exceeded", "Status tells which](#start-here).\n\n## Start here", "|---|---|\n| `etcdserver"},
		{"rpc error: code = Unavailable desc = etcdserver: request timed out", "## Start here", "## Find by message"},
		{"apply request took too long", "etcd is slow", "## No quorum"},
		{"x509: certificate has expired or is not yet valid", "enew", "## No quorum"},
		{"back up kubeadm", "backup/setup", "# Runbook"},
		{"replace machine", "Replace a dead machine\n    quorate manual deploy/dead-machine\n", "# "},
		{"how do I restore kubeadm?", "quorate manual backup/restore-kubernetes", "# "},
		{"renew certificates", "configure/tls#renew-a-certificate", "# Runbook"},
	} {
		if out, errOut, err := manual(c.words); err != nil || !strings.Contains(out, c.want) || strings.Contains(out, c.not) {
			t.Errorf("%q: want %q and not %q in\n%s%s", c.words, c.want, c.not, out, errOut)
		}
	}
	for words, want := range map[string]string{"runbok": "`quorate manual` lists them", "../README": "no page", "runbook#none": `no section "none"`, "lost zebra": "no page", "qourum": "run `quorate status`, or read `quorate manual runbook`"} {
		if _, errOut, err := manual(words); exitCode(err) != 2 || !strings.Contains(errOut, want) {
			t.Errorf("%q: %s", words, errOut)
		}
	}
}

func manual(words string) (out, errOut string, err error) {
	return quorate(append([]string{"manual"}, strings.Split(words, " ")...)...)
}

// TestManualCommandsWork: the examples find something, and a search's lines can be pasted.
func TestManualCommandsWork(t *testing.T) {
	found, _, err := manual("encryption")
	must(t, err)
	for _, command := range slices.Concat(examples["manual"], strings.Split(strings.TrimSpace(found), "\n")) {
		if _, errOut, err := manual(strings.TrimPrefix(command, "quorate manual ")); err != nil {
			t.Errorf("%s: %s", command, errOut)
		}
	}
}

// TestEveryPageIsFound fails if two pages have the same file name.
func TestEveryPageIsFound(t *testing.T) {
	for _, page := range docs.Pages() {
		want, _ := docs.Files.ReadFile(page)
		for _, name := range []string{page, strings.TrimSuffix(page[strings.Index(page, "/")+1:], ".md")} {
			if out, err := lookUp(docs.Embedded(), name); out != string(want) {
				t.Errorf("%s: got %.40q: %v", name, out, err)
			}
		}
	}
}
