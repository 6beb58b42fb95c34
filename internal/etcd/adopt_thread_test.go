package etcd

import (
	"os"
	"strconv"
	"testing"
)

// TestAdoptIgnoresAThread: after a reboot, any program's thread may have the ID in the pid file.
func TestAdoptIgnoresAThread(t *testing.T) {
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil || len(threads) < 2 {
		t.Fatalf("%d threads: %v", len(threads), err)
	}
	dir := t.TempDir()
	for _, thread := range threads {
		id, err := strconv.Atoi(thread.Name())
		if err == nil {
			err = writePID(dir, identity{PID: id})
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, found, err := Adopt(dir, dir); found || err != nil {
			t.Errorf("thread %d: found %v, error %v", id, found, err)
		}
	}
}
