//go:build integration

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/browser"
)

// TestPageUnderTLS runs the commands of docs/monitor/status.md, and opens the page with what they import.
func TestPageUnderTLS(t *testing.T) {
	t.Parallel()
	apt.Need(t, "/usr/bin/pk12util", "libnss3-tools")
	r := newRig(t)
	a, ca := r.machine("a", 11), filepath.Join(r.dir, "ca")
	r.list("a")
	r.does("tls", "init", ca)
	a.start("--size", "1", "--tls-dir", ca)
	r.secureVoters(r.issued(ca, "viewer", "probe"), a)

	page, err := os.ReadFile("../../docs/monitor/status.md")
	must(t, err)
	_, section, _ := strings.Cut(string(page), "\n### Under TLS\n")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, 2)
	if len(blocks) != 2 {
		t.Fatalf("docs/monitor/status.md has %d blocks of commands under the heading, want 2", len(blocks))
	}
	// The test starts the browser itself, in its own home directory.
	script := strings.NewReplacer("quorate tls", program+" tls", "/etc/quorate/tls", ca, "$PWD/browser", "$HOME", "chromium ", "true ").Replace(blocks[0][1] + blocks[1][1])
	origin := "https://" + a.addr + ":2378"
	tab := browser.Start(t, browser.Shell(r.dir, script), browser.OffersCertificate(origin))
	tab.Open(origin)
	tab.Shows("#health", "Healthy", "1 of 1")
	tab.Shows("#details", "TLS\non", "Certificate expires", " days")
	tab.StayedAt(origin)
}
