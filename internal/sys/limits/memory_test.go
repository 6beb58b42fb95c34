package limits

import (
	"errors"
	"os"
	"testing"
	"testing/fstest"

	"github.com/prometheus/procfs"
)

// In each story, 400 of 1000 bytes are used and 100 stay free.
func TestFitsMemory(t *testing.T) {
	const v2, v1 = "anon 300\nfile 600\nshmem 100\n", "rss 1\ntotal_cache 600\ntotal_rss 300\ntotal_shmem 100\n"
	for story, files := range map[string]map[string]string{
		"the group's limit":        {"pod/agent/memory.max": "1000", "pod/agent/memory.stat": v2},
		"an ancestor's":            {"pod/agent/memory.max": "max", "pod/memory.max": "1000", "pod/memory.stat": v2},
		"throttled before the end": {"pod/memory.max": "9000", "pod/memory.high": "1000", "pod/memory.stat": v2},
		"version 1 in a container": {"memory/memory.limit_in_bytes": "1000", "memory/memory.stat": v1},
	} {
		root, tree := t.TempDir(), fstest.MapFS{}
		for name, text := range files {
			tree[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if err := os.CopyFS(root, tree); err != nil {
			t.Fatal(err)
		}
		uses := memoryOfGroups(root, []procfs.Cgroup{{Path: "/pod/agent"}, {HierarchyID: 4, Controllers: []string{"memory"}, Path: "/pod/agent"}})
		if FitsMemory(uses, 500) != nil || !errors.Is(FitsMemory(uses, 501), ErrNoMemory) {
			t.Errorf("%s: %+v", story, uses)
		}
	}
}
