package file

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	strictjson "sigs.k8s.io/json"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/sys/yamlfile"
)

// FromJSON reads a list with the peers file's keys, written as JSON. It is as
// strict: all of the entries, or an error with every problem. An empty list is
// an error.
func FromJSON(data []byte, ports entry.Ports) ([]cluster.Peer, error) {
	var items []map[string]json.RawMessage
	if err := Strict(data, &items); err != nil {
		return nil, err
	}
	list := yamlfile.Value{Kind: yamlfile.List, Items: make([]yamlfile.Value, len(items))}
	for i, item := range items {
		for _, key := range slices.Sorted(maps.Keys(item)) {
			list.Items[i].Kind = yamlfile.Map
			list.Items[i].Pairs = append(list.Items[i].Pairs, yamlfile.Pair{Key: key, Value: valueOf(item[key])})
		}
	}
	return peersOf(list, ports)
}

// valueOf keeps a scalar as typed. No key takes a list or an object, so their content is dropped.
func valueOf(raw json.RawMessage) yamlfile.Value {
	if kind, ok := map[byte]yamlfile.Kind{'n': yamlfile.Null, '[': yamlfile.List, '{': yamlfile.Map}[raw[0]]; ok {
		return yamlfile.Value{Kind: kind}
	}
	v := yamlfile.Value{Kind: yamlfile.Scalar, Text: string(raw)}
	_ = json.Unmarshal(raw, &v.Text) // unquotes a string, and leaves anything else
	return v
}

// Strict takes exactly one JSON value, without a key that into does not have, and
// without one that is there twice: of those, Go would take the last.
func Strict(data []byte, into any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(into); err != nil {
		if errors.Is(err, io.EOF) {
			return errors.New("empty")
		}
		return fmt.Errorf("parsing JSON: %w", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("parsing JSON: more than one value")
	}
	// Go takes keys in small and capital letters alike.
	twice, err := strictjson.UnmarshalStrict(bytes.ToLower(data), new(any), strictjson.DisallowDuplicateFields)
	if err := errors.Join(append(twice, err)...); err != nil {
		return fmt.Errorf("parsing JSON: %w", err)
	}
	return nil
}
