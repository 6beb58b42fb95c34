package page

import (
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/docs"
	"github.com/quorate/quorate/internal/status"
)

// TestManual: each next step leads to a served heading, and so does each link of each page.
func TestManual(t *testing.T) {
	p := New(healthy, nil)
	served := map[string]string{}
	follow := func(from, link string) string {
		t.Helper()
		to, err := (&url.URL{Path: from}).Parse(link)
		must(t, err)
		if _, ok := served[to.Path]; !ok {
			w := get(p, to.Path)
			if served[to.Path] = w.Body.String(); w.Code != 200 {
				t.Errorf("%s links to %s: status %d", from, link, w.Code)
			}
		}
		if to.Fragment != "" && !strings.Contains(served[to.Path], ` id="`+to.Fragment+`"`) {
			t.Errorf("%s links to %s: no such heading", from, link)
		}
		return served[to.Path]
	}
	for _, code := range status.Codes() {
		section := status.Explain(status.Status{Findings: []status.Finding{{Code: code}}})[0].Next.Section
		follow("/", "page/"+section)
	}
	links := regexp.MustCompile(`(?:href|src)="([^":]+)"`)
	for _, name := range append(docs.Pages(), docs.ContentsFile) {
		for _, m := range links.FindAllStringSubmatch(follow("/", manualPath+name), -1) {
			follow(manualPath+name, m[1])
		}
	}
	if page := served[manualPath+"runbook.md"]; !strings.Contains(page, "<td><code>etcdserver: no leader</code></td>") {
		t.Errorf("the runbook has no table of messages:\n%s", page)
	}
	if !strings.Contains(served[manualPath+"runbook.md"], `href="../docs/README.md"`) {
		t.Error("the runbook has no link to the contents")
	}
	if page := served[manualPath+"start/install.md"]; !strings.Contains(page, "examples/compose/compose.yaml") {
		t.Error("a link to a file outside the manual has lost its text")
	}
	for _, name := range []string{"", "docs.go", "reference", "none.md", "../go.mod"} {
		if w := get(p, manualPath+name); w.Code != 404 {
			t.Errorf("%q: status %d", name, w.Code)
		}
	}
}
