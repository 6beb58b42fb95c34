package page

import (
	"fmt"
	"html"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/ast"

	"github.com/quorate/quorate/docs"
)

// anchorTag is the only HTML of the manual that is passed on. It keeps the anchor of a section that has moved.
var anchorTag = regexp.MustCompile(`^<a id="([\w-]+)">$`)

// addAnchors gives the headings their anchors, lets the page's own anchors through, and returns them all.
func addAnchors(tree ast.Node, source []byte) map[string]bool {
	ids, headings := map[string]bool{}, docs.Anchors{}
	var tags []*ast.RawHTML
	_ = ast.Walk(tree, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if tag, ok := n.(*ast.RawHTML); ok && entering {
			tags = append(tags, tag)
		}
		if heading, ok := n.(*ast.Heading); ok && entering {
			id := headings.Next(string(heading.Lines().Value(source)))
			heading.SetAttributeString("id", []byte(id))
			ids[id] = true
		}
		return ast.WalkContinue, nil
	})
	for _, tag := range tags {
		if m := anchorTag.FindSubmatch(tag.Segments.Value(source)); m != nil {
			anchor := ast.NewString(fmt.Appendf(nil, `<a id="%s"></a>`, m[1]))
			anchor.SetCode(true) // written as it is
			tag.Parent().ReplaceChild(tag.Parent(), tag, anchor)
			ids[string(m[1])] = true
		}
	}
	return ids
}

// forwards returns a link for each earlier anchor with which a browser may arrive at the page, and
// that is not in ids, to which it adds them. The style sheet shows only the one that the browser asked for.
func forwards(manual *docs.Manual, page string, ids map[string]bool) string {
	var b strings.Builder
	for _, old := range manual.Moved() {
		if arrival, err := manual.Resolve(old.Page); err != nil || arrival.Page != page || old.Anchor == "" || ids[old.Anchor] {
			continue
		}
		if to, err := manual.Resolve(old.String()); err == nil {
			fmt.Fprintf(&b, `<p class="moved" id="%s">That section has moved to <a href="%s">%s</a>.</p>`+"\n", html.EscapeString(old.Anchor),
				html.EscapeString(upFrom(page)+to.Address.String()), html.EscapeString(strings.ReplaceAll(to.Heading, "`", "")))
			ids[old.Anchor] = true
		}
	}
	return b.String()
}
