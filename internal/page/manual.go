package page

import (
	"bytes"
	"fmt"
	"html"
	"io/fs"
	"path"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	mdhtml "github.com/yuin/goldmark/v2/renderer/html"
	"github.com/yuin/goldmark/v2/text"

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
	tree := parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(source)
	addAnchors(tree, source)
	unlinkOutside(tree, source, path.Dir(name))
	var b bytes.Buffer
	fmt.Fprintf(&b, manualHead, html.EscapeString(name), strings.Repeat("../", strings.Count(name, "/")+1))
	renderer := mdhtml.New(mdhtml.WithExtensions(extension.NewTableHTMLRenderer()))
	if err := renderer.Render(&b, source, tree); err != nil {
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
			anchor := anchors.Next(text.NewLines(heading.Source()).Str(source))
			heading.SetAttribute("id", text.NewMultiLineValue(anchor, text.IdentityDecoder))
		}
		return ast.WalkContinue, nil
	})
}

// unlinkOutside turns links to the repository's other files into text.
func unlinkOutside(tree ast.Node, source []byte, dir string) {
	var outside []ast.Node
	_ = ast.Walk(tree, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if link, ok := n.(*ast.Link); ok && entering && strings.HasPrefix(path.Join(dir, link.Destination.Value(source)), "..") {
			outside = append(outside, link)
		}
		return ast.WalkContinue, nil
	})
	for _, link := range outside {
		for link.HasChildren() {
			link.Parent().InsertBefore(link, link.FirstChild())
		}
		link.Parent().RemoveChild(link)
	}
}
