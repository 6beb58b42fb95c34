package keyfile

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"pgregory.net/rapid"
)

func stream(keys map[string]string, last error) Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			if !yield(&mvccpb.KeyValue{Key: []byte(key), Value: []byte(keys[key])}, nil) {
				return
			}
		}
		if last != nil {
			yield(nil, last)
		}
	}
}

func TestJoinOfStoredKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		keys := rapid.MapOf(rapid.StringMatching(`[ab\x00]{1,3}`), rapid.StringMatching(`[xy]?`))
		before, after := keys.Draw(t, "before"), keys.Draw(t, "after")
		var file bytes.Buffer
		if err := Write(&file, stream(before, nil)); err != nil {
			t.Fatal(err)
		}
		gotBefore, gotAfter, last := map[string]string{}, map[string]string{}, ""
		for p, err := range Join(Read(bytes.NewReader(file.Bytes())), stream(after, nil)) {
			key := max(string(p.Old.GetKey()), string(p.New.GetKey()))
			if err != nil || key <= last {
				t.Fatalf("%q after %q: %v", key, last, err)
			}
			if last = key; p.Old != nil {
				gotBefore[key] = string(p.Old.Value)
			}
			if p.New != nil {
				gotAfter[key] = string(p.New.Value)
			}
		}
		if !maps.Equal(gotBefore, before) || !maps.Equal(gotAfter, after) {
			t.Fatalf("joined %q and %q", gotBefore, gotAfter)
		}
	})
}

// A stream that breaks off must not look like one that lacks the remaining keys.
func TestJoinStopsAtAnError(t *testing.T) {
	broken, whole, failure := map[string]string{"a": ""}, map[string]string{"a": "", "b": ""}, errors.New("broken")
	for _, sides := range [][2]Keys{{stream(broken, failure), stream(whole, nil)}, {stream(whole, nil), stream(broken, failure)}} {
		var got []error
		for _, err := range Join(sides[0], sides[1]) {
			got = append(got, err)
		}
		if !slices.Equal(got, []error{nil, failure}) {
			t.Errorf("got %v", got)
		}
	}
}

func TestTruncatedFile(t *testing.T) {
	var file bytes.Buffer
	if err := Write(&file, stream(map[string]string{"key": "value"}, nil)); err != nil {
		t.Fatal(err)
	}
	for n := 1; n < file.Len(); n++ {
		var last error
		for _, last = range Read(bytes.NewReader(file.Bytes()[:n])) {
		}
		if last == nil {
			t.Errorf("%d of %d bytes were read without an error", n, file.Len())
		}
	}
}
