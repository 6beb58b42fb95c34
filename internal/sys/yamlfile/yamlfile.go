// Package yamlfile reads the YAML files that people write. Scalars stay as typed, so
// that 010 and 1.10 are not changed into numbers, and time and memory are bounded.
package yamlfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/quorate/quorate/internal/sys/smallfile"
)

// The limits of a file.
const (
	MaxBytes    = 1 << 20
	MaxMarks    = 20_000  // line breaks and YAML punctuation, which bound the parser's memory
	MaxDepth    = 16      // nested lists and mappings
	MaxExpanded = 100_000 // values after alias expansion; long text counts once for every 32 bytes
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

// Value is a YAML value with its aliases and merge keys resolved.
type Value struct {
	Kind  Kind
	Text  string // of a Scalar, as typed, without its quotes
	Typed any    // of a Scalar, as YAML's rules read it
	Items []Value
	Pairs []Pair // in the file's order; a repeated key is there twice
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

// Texts are the texts of a List's items.
func (v Value) Texts() []string {
	texts := make([]string, len(v.Items))
	for i, item := range v.Items {
		texts[i] = item.Text
	}
	return texts
}

// Int reads a whole number, quoted or not. An unquoted one follows YAML's rules: 010 is octal.
func (v Value) Int() (int, error) {
	if n, ok := v.Typed.(int); ok {
		return n, nil
	}
	f, err := strconv.ParseFloat(strings.TrimSpace(v.Text), 64)
	if err != nil || f != math.Trunc(f) || math.Abs(f) > 1<<53 {
		return 0, fmt.Errorf("expected a whole number, got %s", v)
	}
	return int(f), nil
}

// Parse reads one document. A file without content is Null.
func Parse(data []byte) (Value, error) { return new(reader).parse(data) }

// ParseAsEtcd reads only the first document, and lets a merge key override the keys before it.
func ParseAsEtcd(data []byte) (Value, error) { return (&reader{asEtcd: true}).parse(data) }

func (r *reader) parse(data []byte) (v Value, err error) {
	if err := checkBytes(data); err != nil {
		return Value{}, err
	}
	data = bytes.ToValidUTF8(smallfile.Tidy(data), []byte("\ufffd")) // a comment may be in Latin-1
	data = versionLine.ReplaceAll(data, nil)
	for documents := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var document yaml.Node
		if err := documents.Decode(&document); err == io.EOF {
			break
		} else if err != nil {
			return Value{}, errors.New(likelyCause(data) + strings.TrimPrefix(err.Error(), "yaml: "))
		}
		switch root := document.Content[0]; {
		case root.ShortTag() == "!!null":
		case v.Kind != Null:
			return Value{}, errors.New("more than one YAML document")
		default:
			if v, err = r.value(root, 0); err != nil {
				return Value{}, err
			}
		}
		if r.asEtcd {
			break
		}
	}
	if cause := likelyCause(data); v.Kind == Scalar && cause != "" {
		return Value{}, errors.New(cause + "the file has no keys")
	}
	return v, nil
}

// versionLine is valid YAML that the parser refuses.
var versionLine = regexp.MustCompile(`(?m)^%YAML 1\.2$`)

func checkBytes(data []byte) error {
	marks := bytes.Count(data, []byte("- ")) + bytes.Count(data, []byte("-\t")) - bytes.Count(data, []byte("\r\n"))
	for _, mark := range []byte("\n\r[]{},:?&*!#'\"|><%@`") {
		marks += bytes.Count(data, []byte{mark})
	}
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")), bytes.HasPrefix(data, []byte("\xfe\xff")):
		return errors.New("the file is in UTF-16; save it as UTF-8")
	case len(data) > MaxBytes:
		return fmt.Errorf("the file has %d bytes; the limit is %d", len(data), MaxBytes)
	case marks > MaxMarks:
		return fmt.Errorf("the file has more than %d line breaks and punctuation marks", MaxMarks)
	}
	return nil
}

// causes are the mistakes that the parser's errors do not name.
var causes = []struct {
	find *regexp.Regexp
	says string
}{
	{regexp.MustCompile(`(?m)^[^#\n]*[^\P{Zs} ]`), "has a non-breaking or other special space; replace it with an ordinary space"},
	{regexp.MustCompile(`(?m)^[ -]*\t+[^\s"[\]{}]`), "is indented with a tab; use spaces"},
}

// likelyCause returns the start of an error, or "".
func likelyCause(data []byte) string {
	for _, c := range causes {
		if at := c.find.FindIndex(data); at != nil {
			return fmt.Sprintf("line %d %s: ", 1+bytes.Count(data[:at[0]], []byte("\n")), c.says)
		}
	}
	return ""
}

type reader struct {
	asEtcd   bool
	expanded int // the size of what has been read, as MaxExpanded counts it
}

// value reads a node that has depth lists and mappings around it.
func (r *reader) value(n *yaml.Node, depth int) (v Value, err error) {
	r.expanded += 1 + len(n.Value)/32
	switch {
	case r.expanded > MaxExpanded:
		return v, fmt.Errorf("aliases expand to more than %d values", MaxExpanded)
	case n.Kind == yaml.AliasNode:
		return r.value(n.Alias, depth)
	case n.Kind != yaml.ScalarNode && depth == MaxDepth:
		return v, fmt.Errorf("line %d: lists and mappings are nested more than %d deep", n.Line, MaxDepth)
	case n.Kind == yaml.MappingNode:
		return r.mapping(n, depth+1)
	case n.Kind == yaml.SequenceNode:
		v = Value{Kind: List, Items: make([]Value, len(n.Content))}
		for i := 0; i < len(n.Content) && err == nil; i++ {
			v.Items[i], err = r.value(n.Content[i], depth+1)
		}
	case n.Tag == "!!binary":
		return v, fmt.Errorf("line %d: the tag %q is not supported", n.Line, n.Tag)
	case n.Tag != "!!null":
		v = Value{Kind: Scalar, Text: n.Value}
		_ = n.Decode(&v.Typed) // a tag that does not fit is ignored
	}
	return v, err
}

// mapping resolves merge keys: a mapping's own keys win, then the first merged one.
func (r *reader) mapping(n *yaml.Node, depth int) (Value, error) {
	v, seen := Value{Kind: Map}, map[string]bool{}
	var merged []Value
	for entry := range slices.Chunk(n.Content, 2) {
		key, keyErr := r.value(entry[0], depth)
		value, err := r.value(entry[1], depth)
		switch {
		case keyErr != nil || err != nil:
			return Value{}, cmp.Or(keyErr, err)
		case n.Style == yaml.FlowStyle && entry[0].Style == 0 && value.Kind == Null: // {name:a} lacks a space, and {zone:} a value
			name, text, _ := strings.Cut(key.Text, ":")
			if text != "" {
				value = Value{Kind: Scalar, Text: text, Typed: text}
			}
			v.Pairs, seen[name] = append(v.Pairs, Pair{name, value}), true
		case r.asEtcd && entry[0].Tag == "!!merge":
			for _, m := range slices.Backward(append(value.Items, value)) {
				v.Pairs = append(v.Pairs, m.Pairs...)
			}
		case entry[0].Tag != "!!merge":
			v.Pairs, seen[key.Text] = append(v.Pairs, Pair{key.Text, value}), true
		case value.Kind == List:
			merged = append(merged, value.Items...)
		default:
			merged = append(merged, value)
		}
	}
	for _, m := range merged {
		if m.Kind != Map {
			return Value{}, fmt.Errorf("line %d: << merges mappings, got %s", n.Line, m)
		}
		for _, p := range m.Pairs {
			if !seen[p.Key] {
				v.Pairs, seen[p.Key] = append(v.Pairs, p), true
			}
		}
	}
	return v, nil
}

// Marshal writes a value with sorted keys, and indents it by two spaces.
func Marshal(value any) ([]byte, error) {
	return yaml.Dump(value, yaml.WithV3Defaults(), yaml.WithIndent(2), yaml.WithLineWidth(-1))
}
