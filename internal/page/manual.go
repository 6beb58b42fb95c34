package page

import (
	"bytes"
	"fmt"
	"html"
	"io/fs"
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
	addAnchors(tree, source)
	unlinkOutside(tree, path.Dir(name))
	var b bytes.Buffer
	fmt.Fprintf(&b, manualHead, html.EscapeString(name), strings.Repeat("../", strings.Count(name, "/")+1))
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

// addAnchors gives the headings their anchors.
func addAnchors(tree ast.Node, source []byte) {
	anchors := docs.Anchors{}
	_ = ast.Walk(tree, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if heading, ok := n.(*ast.Heading); ok && entering {
			heading.SetAttributeString("id", []byte(anchors.Next(string(heading.Lines().Value(source)))))
		}
		return ast.WalkContinue, nil
	})
}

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
