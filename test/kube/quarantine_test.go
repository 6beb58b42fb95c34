//go:build integration && long

package kube

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// TestGuideQuarantine deletes the copy that a rewind has left in a pod, whose image has no rm.
func TestGuideQuarantine(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.size = 1
	r.install(append(r.bucket(), "replicaCount=1")...)
	r.says("backups/0000000001", "backup", "list")
	r.says("OK", "etcdctl", "put", "key", "good")
	r.says("good", "data", "get", "key")
	r.step("rewind", func() { r.says("epoch 2", "rewind", "--at", "latest", "--yes") })

	volume := strings.TrimPrefix(r.kubectl("get", "pvc", "data-etcd-0", "-o", "jsonpath={.spec.volumeName}"), "volume-")
	copies := func() []string {
		all, err := filepath.Glob(filepath.Join(dir, "volumes", volume, "aside", "*"))
		must(t, err)
		return all
	}
	before := copies()
	if len(before) != 1 {
		t.Fatalf("the rewind has left %q, want one copy", before)
	}
	r.sh(dir + "/image.sh rm:1 /usr/bin/rm")
	r.replace = append(r.replace, "busybox", "localhost/rm:1", "epoch-1-20260131T120000Z", filepath.Base(before[0]))
	r.follow("delete the copy", r.blocks("operate/disk-faults.md", "Delete quarantined data")[1])
	r.eventually("the copy is deleted", func() error {
		if left := copies(); len(left) > 0 {
			return fmt.Errorf("%q is left", left)
		}
		return nil
	})
	r.says("good", "etcdctl", "get", "key")
}
