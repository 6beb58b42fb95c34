// Package yamlfile reads the YAML files that people write. Scalars stay as typed, so
// that 010 and 1.10 are not changed into numbers, and time and memory are bounded.
package yamlfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// Kind is the shape of a Value.
type Kind int

// The kinds. The zero Value is Null.
const (
	Null Kind = iota
	Scalar
	List
	Map
)

// Value is a YAML value with its aliases and merge keys resolved. Values may share their parts.
type Value struct {
	Kind   Kind
	Text   string // of a Scalar, as typed, without its quotes
	Number bool   // the Scalar is an unquoted whole number
	Items  []Value
	Pairs  []Pair // in the file's order; a repeated key is there twice
}

// Pair is one entry of a Map.
type Pair struct {
	Key   string
	Value Value
}

// String describes the value for an error message.
func (v Value) String() string {
	return [...]string{"nothing", fmt.Sprintf("%.80q", v.Text), "a list", "a mapping"}[v.Kind]
}

var wholeNumber = regexp.MustCompile(`^[+-]?[0-9]+(\.0*)?$`)

// Int reads a whole number, quoted or not. An unquoted one follows YAML's rules: 010 is octal.
func (v Value) Int() (int, error) {
	text, base := strings.TrimSpace(v.Text), 0
	if !v.Number && wholeNumber.MatchString(text) {
		text, _, _ = strings.Cut(text, ".")
		base = 10
	}
	n, err := strconv.ParseInt(text, base, 0)
	if f, floatErr := strconv.ParseFloat(text, 64); floatErr == nil && strings.Contains(text, ".") && f == float64(int32(f)) {
		return int(f), nil // 3.0e+00
	}
	if err != nil || base == 0 && !v.Number {
		return 0, fmt.Errorf("expected a whole number, got %s", v)
	}
	return int(n), nil
}

// Parse reads one document. A file without content is Null.
func Parse(data []byte) (v Value, err error) {
	defer func() {
		if r := recover(); r != nil { // the library panics on some malformed input
			v, err = Value{}, fmt.Errorf("parsing YAML: %v", r)
		}
	}()
	text := strings.ReplaceAll(strings.TrimPrefix(string(data), "\ufeff"), "\r\n", "\n")
	if strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") {
		return Value{}, errors.New("the file is in UTF-16; save it as UTF-8")
	}
	if err := checkSize(text); err != nil {
		return Value{}, err
	}
	tokens := lexer.Tokenize(text)
	if err := checkShape(tokens); err != nil {
		return Value{}, err
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		return Value{}, errors.New(oddSpace(text) + yaml.FormatError(err, false, false))
	}
	docs := slices.DeleteFunc(file.Docs, func(d *ast.DocumentNode) bool { return d.Body == nil || d.Body.Type() == ast.DirectiveType })
	switch len(docs) {
	case 0:
		return Value{}, nil
	case 1:
		v, err = (&reader{anchors: map[string]anchor{}}).value(docs[0].Body)
		if hint := oddSpace(text); v.Kind == Scalar && hint != "" {
			return Value{}, errors.New(hint + "the file has no keys")
		}
		return v, err
	}
	return Value{}, errDocuments
}

// oddSpace returns the start of an error if a line has a space that YAML takes for text, as after copying from a web page.
func oddSpace(text string) string {
	for i, line := range strings.Split(text, "\n") {
		code, _, _ := strings.Cut(line, "#")
		for _, r := range code {
			if r != ' ' && unicode.Is(unicode.Zs, r) {
				return fmt.Sprintf("line %d has a non-breaking or other special space (%U); replace it with an ordinary space: ", i+1, r)
			}
		}
	}
	return ""
}

type reader struct {
	anchors  map[string]anchor
	expanded int // the size of what has been read, as MaxExpanded counts it
}

type anchor struct {
	value Value
	size  int
}

func (r *reader) value(node ast.Node) (v Value, err error) {
	r.expanded += 1 + len(node.GetToken().Value)/32
	switch n := node.(type) {
	case *ast.NullNode:
	case *ast.LiteralNode:
		return r.value(n.Value)
	case *ast.TagNode:
		switch tag := n.Start.Value; {
		case tag == "!!binary":
			return v, at(n.Start, fmt.Errorf("the tag %q is not supported", tag))
		case tag == "!!str" && n.Value.Type() == ast.NullType && n.Value.GetToken().Type == token.NullType:
			return Value{Kind: Scalar, Text: n.Value.GetToken().Value}, nil
		}
		return r.value(n.Value)
	case *ast.AnchorNode:
		before := r.expanded
		v, err = r.value(n.Value)
		r.anchors[n.Name.GetToken().Value] = anchor{v, r.expanded - before}
	case *ast.AliasNode:
		a, ok := r.anchors[n.Value.GetToken().Value]
		if !ok {
			return v, at(n.Start, fmt.Errorf("the alias %.40q has no anchor before it", n.Value.GetToken().Value))
		}
		if r.expanded += a.size; r.expanded > MaxExpanded {
			return v, at(n.Start, fmt.Errorf("aliases expand to more than %d values", MaxExpanded))
		}
		return a.value, nil
	case *ast.SequenceNode:
		v = Value{Kind: List, Items: make([]Value, len(n.Values))}
		for i := 0; i < len(n.Values) && err == nil; i++ {
			v.Items[i], err = r.value(n.Values[i])
		}
	case *ast.MappingNode:
		return r.mapping(n.Values)
	case *ast.MappingValueNode:
		return r.mapping([]*ast.MappingValueNode{n})
	default:
		v = Value{Kind: Scalar, Text: n.GetToken().Value, Number: n.Type() == ast.IntegerType}
	}
	return v, err
}

// mapping resolves merge keys: a mapping's own keys win, then the first merged one.
func (r *reader) mapping(entries []*ast.MappingValueNode) (Value, error) {
	v, seen := Value{Kind: Map}, map[string]bool{}
	var merged []Value
	for _, e := range entries {
		key, keyErr := r.value(e.Key)
		value, err := r.value(e.Value)
		switch {
		case keyErr != nil || err != nil:
			return Value{}, errors.Join(keyErr, err)
		case !e.Key.IsMergeKey():
			v.Pairs, seen[key.Text] = append(v.Pairs, Pair{key.Text, value}), true
		case value.Kind == List:
			merged = append(merged, value.Items...)
		default:
			merged = append(merged, value)
		}
	}
	for _, m := range merged {
		if m.Kind != Map {
			return Value{}, at(entries[0].Start, fmt.Errorf("<< merges mappings, got %s", m))
		}
		for _, p := range m.Pairs {
			if !seen[p.Key] {
				v.Pairs, seen[p.Key] = append(v.Pairs, p), true
			}
		}
	}
	return v, nil
}
