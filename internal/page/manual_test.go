package page

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/text"

	"github.com/quorate/quorate/docs"
	"github.com/quorate/quorate/internal/testutil/released"
)

// TestManual: each next step leads to a served heading, and so does each link of each page,
// and each address of a released manual.
func TestManual(t *testing.T) {
	p := New(healthy, nil)
	served := map[string]string{}
	follow := func(from, link string) string {
		t.Helper()
		to, err := (&url.URL{Path: from}).Parse(link)
		must(t, err)
		if _, ok := served[to.Path]; !ok {
			w := get(p, to.Path)
			if moved, err := to.Parse(w.Header().Get("Location")); err == nil && w.Code == http.StatusFound {
				w = get(p, moved.Path)
			}
			if served[to.Path] = w.Body.String(); w.Code != 200 {
				t.Errorf("%s links to %s: status %d", from, link, w.Code)
			}
		}
		if to.Fragment != "" && !strings.Contains(served[to.Path], ` id="`+to.Fragment+`"`) {
			t.Errorf("%s links to %s: no such heading", from, link)
		}
		return served[to.Path]
	}
	for _, section := range runbook().Sections {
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
	for _, address := range released.List(t, "manual") {
		follow("/", manualPath+address)
	}
	if page := served[manualPath+"start/install.md"]; !strings.Contains(page, "examples/compose/compose.yaml") {
		t.Error("a link to a file outside the manual has lost its text")
	}
	for _, name := range []string{"", "docs.go", "moved.txt", "reference", "none.md", "../go.mod"} {
		if w := get(p, manualPath+name); w.Code != 404 {
			t.Errorf("%q: status %d", name, w.Code)
		}
	}
}

func TestOldAnchors(t *testing.T) {
	source := []byte("# A\n## B\n## B\n- <a id=\"kept\"></a>[New](new.md) <a id=\"x\" onclick=\"y\"></a>\n")
	manual := docs.Read(fstest.MapFS{
		"run/a.md":   {Data: source},
		"run/new.md": {Data: []byte("# New\n## `Here`\n")},
		"moved.txt":  {Data: []byte("run/a.md#kept run/new.md\nrun/a.md#gone run/new.md#here\nold.md run/a.md\nold.md#older run/a.md#b\nrun/new.md#other run/a.md\n")},
	})
	markdown := goldmark.New()
	tree := markdown.Parser().Parse(text.NewReader(source))
	const want = `<p class="moved" id="older">That section has moved to <a href="../run/a.md#b">B</a>.</p>
<p class="moved" id="gone">That section has moved to <a href="../run/new.md#here">Here</a>.</p>
`
	if got := forwards(manual, "run/a.md", addAnchors(tree, source)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	var b strings.Builder
	must(t, markdown.Renderer().Render(&b, source, tree))
	if page := b.String(); !strings.Contains(page, `<a id="kept"></a>`) || !strings.Contains(page, `<h2 id="b-1">`) || strings.Contains(page, "onclick") {
		t.Errorf("got\n%s", page)
	}
}
