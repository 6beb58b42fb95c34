// Package format versions the JSON documents that quorate stores: ledger entries,
// manifests, journal entries and local state. Each has a top-level "format" field;
// a document without one has format 1.
//
// Readers ignore unknown fields, so a new field needs no new format unless an older
// release would act wrongly without it.
package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/quorate/quorate/internal/sys/durable"
)

// Current is the format that this build writes, and the newest that it reads.
const Current = 1

// ErrNewer marks a document in a format above Current. It is neither damaged nor absent:
// callers must not overwrite it or fall back to older data.
var ErrNewer = errors.New("written by a newer quorate")

// Marshal encodes v, which must be a JSON object, with the format as its first field.
func Marshal(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	fields, isObject := bytes.CutPrefix(data, []byte("{"))
	if !isObject {
		return nil, fmt.Errorf("adding the format to a %T: it is not a JSON object", v)
	}
	out := fmt.Appendf(nil, `{"format":%d`, Current)
	if string(fields) != "}" {
		out = append(out, ',')
	}
	return append(out, fields...), nil
}

// MarshalIndent is Marshal for documents that people read.
func MarshalIndent(v any) ([]byte, error) {
	data, err := Marshal(v)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = json.Indent(&out, data, "", "  ")
	return out.Bytes(), err
}

// WriteFile durably replaces the file at path with the document v.
func WriteFile(path string, v any, perm fs.FileMode) error {
	data, err := MarshalIndent(v)
	if err != nil {
		return err
	}
	return durable.WriteFile(path, data, perm)
}

// Unmarshal decodes data into v, unless its format is newer.
func Unmarshal(data []byte, v any) error {
	if err := Check(data); err != nil {
		return err
	}
	return json.Unmarshal(data, v)
}

// Check returns ErrNewer, with both versions, if data declares a newer format. It looks
// at nothing else: a newer format may have changed any other field, and invalid JSON is
// for the decoder to report.
func Check(data []byte) error {
	var declared struct {
		Format int64 `json:"format"`
	}
	if json.Unmarshal(data, &declared) != nil || declared.Format <= Current {
		return nil
	}
	return fmt.Errorf("%w: it has format %d, and this version reads up to format %d; upgrade quorate", ErrNewer, declared.Format, Current)
}
