package yamlfile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/token"
)

// The limits of a file. Each is checked before the stage whose cost it bounds.
const (
	MaxBytes    = 1 << 20
	MaxMarks    = 20_000  // line breaks and YAML punctuation, which bound the lexer's tokens
	MaxDepth    = 16      // nested lists and mappings
	MaxKeys     = 256     // of one indented mapping
	MaxKey      = 64      // bytes; the parser copies a key once for each value below it
	MaxExpanded = 100_000 // values after alias expansion; long text counts once for every 32 bytes
)

func checkSize(text string) error {
	if len(text) > MaxBytes {
		return fmt.Errorf("the file has %d bytes; the limit is %d", len(text), MaxBytes)
	}
	marks := strings.Count(text, "- ") + strings.Count(text, "-\t")
	for _, mark := range "\n\r[]{},:?&*!#'\"|><%@`" {
		marks += strings.Count(text, string(mark))
	}
	if marks > MaxMarks {
		return fmt.Errorf("the file has more than %d line breaks and punctuation marks", MaxMarks)
	}
	return nil
}

var errDocuments = errors.New("more than one YAML document")

var separators = []token.Type{token.CollectEntryType, token.MappingStartType, token.SequenceStartType}

// checkShape bounds depth, keys and documents. The parser's cost is quadratic in each.
func checkShape(tokens token.Tokens) error {
	type block struct{ column, keys int }
	var indents []block // the open lists and mappings
	brackets, markers := 0, 0
	open := func(column int) *block {
		indents = slices.DeleteFunc(indents, func(b block) bool { return b.column > column })
		if len(indents) == 0 || indents[len(indents)-1].column < column {
			indents = append(indents, block{column: column})
		}
		return &indents[len(indents)-1]
	}
	for i, t := range tokens {
		switch t.Type {
		case token.SequenceStartType, token.MappingStartType:
			brackets++
		case token.SequenceEndType, token.MappingEndType:
			brackets = max(0, brackets-1)
		case token.SequenceEntryType:
			open(t.Position.Column).keys = 0
		case token.MappingKeyType:
			return at(t, errors.New("keys that start with ? are not supported"))
		case token.MappingValueType:
			key := tokens[max(0, i-1)]
			if len(key.Value) > MaxKey {
				return at(t, fmt.Errorf("a key is longer than %d bytes", MaxKey))
			}
			if brackets > 0 && slices.Contains(separators, tokens[max(0, i-2)].Type) {
				break // not placed by indentation
			}
			b := open(key.Position.Column)
			if b.keys++; b.keys > MaxKeys {
				return at(t, fmt.Errorf("a mapping has more than %d keys", MaxKeys))
			}
		case token.DocumentHeaderType, token.DocumentEndType:
			if markers++; markers > 4 {
				return errDocuments
			}
		}
		if brackets+len(indents) > MaxDepth {
			return at(t, fmt.Errorf("lists and mappings are nested more than %d deep", MaxDepth))
		}
	}
	return nil
}

func at(t *token.Token, err error) error { return fmt.Errorf("line %d: %w", t.Position.Line, err) }
