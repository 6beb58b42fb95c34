package reread

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestValueFollowsItsFile(t *testing.T) {
	path, loads := filepath.Join(t.TempDir(), "key"), 0
	v := New("test", func() (string, error) {
		loads++
		data, err := os.ReadFile(path)
		if string(data) == "bad" {
			err = errors.New("invalid")
		}
		return string(data), err
	}, path, "")
	if _, err := v.Get(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("without a file: %v", err)
	}
	write := func(content string) func() error {
		return func() error { return os.WriteFile(path, []byte(content), 0o600) }
	}
	for _, step := range []struct {
		name   string
		change func() error
		want   string
		loads  int
	}{
		{"it appears", write("one"), "one", 2},
		{"the same again", write("one"), "one", 2},
		{"another of that size", write("two"), "two", 3},
		{"empty", write(""), "two", 3},
		{"deleted", func() error { return os.Remove(path) }, "two", 3},
		{"invalid", write("bad"), "two", 4},
		{"still invalid", write("bad"), "two", 4},
		{"corrected", write("six"), "six", 5},
	} {
		if err := step.change(); err != nil {
			t.Fatal(err)
		}
		if got, err := v.Get(); got != step.want || err != nil || loads != step.loads {
			t.Errorf("%s: %q, %v after %d loads, want %q after %d", step.name, got, err, loads, step.want, step.loads)
		}
	}
}
