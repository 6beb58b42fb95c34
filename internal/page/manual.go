package page

import (
	"bytes"
	"fmt"
	"html"
	"io/fs"
	"net/http"
	"path"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"

	"github.com/quorate/quorate/docs"
)

// manualPath is where the manual's files are served, under their own names.
const manualPath = "/page/docs/"

// serveManual answers with a file of the manual, or sends the browser on to a page that has moved.
// It reports whether it has answered.
func serveManual(w http.ResponseWriter, name string) bool {
	if to, err := docs.Embedded().Resolve(name); err == nil && to.Page != name {
		w.Header().Set("Location", upFrom(name)+to.Address.String()) // relative, like every link: a proxy may add a prefix
		w.WriteHeader(http.StatusFound)
		return true
	}
	body, kind, err := manualFile(name)
	if err != nil {
		return false
	}
	w.Header().Set("Content-Type", kind)
	_, _ = w.Write(body) // a failed write means that the client has gone
	return true
}

// upFrom returns the way from a file of the manual to manualPath.
func upFrom(name string) string { return strings.Repeat("../", strings.Count(name, "/")) }

// manualFile returns a page of the manual as HTML, or an image, with its content type.
func manualFile(name string) (body []byte, kind string, err error) {
	source, err := docs.Files.ReadFile(name)
	switch {
	case err != nil:
		return nil, "", err
	case path.Ext(name) == ".png":
		return source, "image/png", nil
	case path.Ext(name) != ".md":
		return nil, "", fs.ErrNotExist
	}
	markdown := goldmark.New(goldmark.WithExtensions(extension.Table))
	tree := markdown.Parser().Parse(text.NewReader(source))
	ids := addAnchors(tree, source)
	unlinkOutside(tree, path.Dir(name))
	var b bytes.Buffer
	fmt.Fprintf(&b, manualHead, html.EscapeString(name), upFrom(name)+"../")
	b.WriteString(forwards(docs.Embedded(), name, ids))
	if err := markdown.Renderer().Render(&b, source, tree); err != nil {
		return nil, "", fmt.Errorf("rendering %s: %w", name, err)
	}
	return b.Bytes(), "text/html; charset=utf-8", nil
}

// manualHead takes the page's name, and the way up to /page/.
const manualHead = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>%[1]s · quorate</title>
<link rel="icon" href="%[2]sicon.svg">
<link rel="stylesheet" href="%[2]smanual.css">
<nav><a href="%[2]s../">Cluster status</a> · <a href="%[2]sdocs/README.md">Contents</a></nav>
`

// unlinkOutside turns links to the repository's other files into text.
func unlinkOutside(tree ast.Node, dir string) {
	var outside []ast.Node
	_ = ast.Walk(tree, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if link, ok := n.(*ast.Link); ok && entering && strings.HasPrefix(path.Join(dir, string(link.Destination)), "..") {
			outside = append(outside, link)
		}
		return ast.WalkContinue, nil
	})
	for _, link := range outside {
		for link.HasChildren() {
			link.Parent().InsertBefore(link.Parent(), link, link.FirstChild())
		}
		link.Parent().RemoveChild(link.Parent(), link)
	}
}
