package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/docs"
)

func TestManual(t *testing.T) {
	for _, c := range []struct{ page, want, not string }{
		{"", "runbook                    Runbook\n", "\npeers "},
		{"tls", "## Renew a certificate", "Moved"},
		{"../configure/tls.md", "## Renew a certificate", "Moved"},
		{"./docs/Runbook.md#No quorum", "quorate recover --lost b,c", "## Every disk is lost"},
		{"concepts", "# Concepts", "# Runbook"},
		{"runbook", "## Status codes", "# Concepts"},
		{"reference/cli.md", "## quorate run", "# Runbook"},
		{"docs/runbook.md#no-quorum", "quorate recover --lost b,c", "## Every disk is lost"},
		{"runbook#every-disk-is-lost", "### The ledger is lost", "## No quorum"},
	} {
		if out, errOut, err := quorate("manual", c.page); err != nil || !strings.Contains(out, c.want) || strings.Contains(out, c.not) {
			t.Errorf("%q: want %q and not %q in\n%s%s", c.page, c.want, c.not, out, errOut)
		}
	}
	for page, want := range map[string]string{"runbok": "`quorate manual` lists them", "../README": "no page", "runbook#none": `no section "none"`} {
		if _, errOut, err := quorate("manual", page); exitCode(err) != 2 || !strings.Contains(errOut, want) {
			t.Errorf("%q: %s", page, errOut)
		}
	}
	if got := section("# A\n```sh\n# B\n```\ntext\n# C\n", "a"); got != "# A\n```sh\n# B\n```\ntext\n" {
		t.Errorf("a comment in code ends the section: %q", got)
	}
}

// TestEveryPageIsFound fails if two pages have the same file name.
func TestEveryPageIsFound(t *testing.T) {
	for _, page := range docs.Pages() {
		want, _ := docs.Files.ReadFile(page)
		if out, errOut, _ := quorate("manual", page); out != string(want) {
			t.Errorf("%s: got %.40q: %s", page, out, errOut)
		}
	}
}

// TestReleasedLinks: the paths that released binaries and alert rules print still lead to their sections.
func TestReleasedLinks(t *testing.T) {
	for _, link := range strings.Fields(`disks.md#cloned-disks disks.md#histories dns.md#commands install.md metrics.md peers.md
		tls.md#certificate-requirements tls.md#renew-a-certificate runbook.md#a-member-is-unhealthy runbook.md#a-node-does-not-join
		runbook.md#a-rolling-restart-is-stuck runbook.md#backups-are-failing runbook.md#bootstrap-is-stuck runbook.md#etcd-alarms
		runbook.md#no-quorum runbook.md#status-codes runbook.md#etcd-is-slow backup/backups.md#if-backups-vanish backup/backups.md#restore-tests
		backup/second-store.md#when-a-store-fails configure/object-stores.md#requirements configure/tls.md#renew-a-certificate
		deploy/regions.md#peer-the-vpcs operate/disk-faults.md#cloned-disks operate/disk-faults.md#reverted-disks operate/maintenance.md#pause-maintenance`) {
		file, _, _ := strings.Cut(link, "#")
		if _, err := os.Stat("../../docs/" + file); err != nil {
			t.Error(err)
		}
		if out, errOut, err := quorate("manual", "docs/"+link); err != nil || !strings.HasPrefix(out, "#") {
			t.Errorf("%s: %s%s", link, out, errOut)
		}
	}
}
