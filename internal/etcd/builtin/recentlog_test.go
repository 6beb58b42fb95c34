package builtin

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestRecentFileIsBounded(t *testing.T) {
	dir := t.TempDir()
	path, last := filepath.Join(dir, "recent"), []byte(nil)
	for run := range 8 { // each run writes less than the limit
		file := &recentFile{path: path}
		for line := range 300 {
			last = fmt.Appendf(nil, "%500d %500d\n", run, line)
			_, _ = file.Write(last)
		}
		file.f.Close()
	}
	newer, _ := os.ReadFile(path)
	older, _ := os.ReadFile(path + ".1")
	if limit := recentSize + len(last); len(newer) > limit || len(older) > limit || len(older) < recentSize || !bytes.HasSuffix(newer, last) {
		t.Errorf("%d and %d bytes", len(older), len(newer))
	}
	if _, err := (&recentFile{path: filepath.Join(dir, "none", "recent")}).Write(last); err != nil {
		t.Errorf("etcd would log this: %v", err)
	}
}
