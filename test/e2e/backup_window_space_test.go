//go:build integration

package e2e

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/volume"
)

// TestWindowOnEtcdsDisk: the log grows to twice the space that is left before the last fifth. The window gives up its
// oldest end without waiting, and says so. Other files that then fill the disk for a while cost nothing more.
func TestWindowOnEtcdsDisk(t *testing.T) {
	t.Parallel()
	const fifth, room = 4 << 30 / 5, 20 << 20
	r := newRig(t, "--size", "1", "--backup-window", "7d", "--backup-keep", "1", "--backup-keep-hourly", "0", "--backup-keep-daily", "0", "--backup-keep-weekly", "0")
	a := r.machine("a", 11)
	r.list("a")
	must(t, os.Mkdir(a.dataDir(), 0o700))
	mount(t, a.dataDir(), "4g")
	r.store = "file://" + filepath.Join(a.dataDir(), "store") + "?create_dir=true"
	t.Cleanup(a.crash)
	free := func() int64 {
		n, err := volume.Free(a.dataDir())
		must(t, err)
		return n
	}
	leave := func(name string, bytes int64) {
		f, err := os.Create(filepath.Join(a.dataDir(), name))
		must(t, err)
		defer f.Close()
		must(t, unix.Fallocate(int(f.Fd()), 0, 0, free()-bytes))
	}
	a.start()
	r.voters(60*time.Second, "a")
	etcd := r.client("a")

	var revisions []int64
	writeRound := func() {
		round := len(revisions)
		for range 5 {
			noise := make([]byte, 1<<20)
			rand.Read(noise)
			r.put(etcd, "k", string(noise))
		}
		revisions = append(revisions, r.putStored(etcd, "k", fmt.Sprint("round ", round)))
		_, err := etcd.Compact(t.Context(), revisions[round], clientv3.WithCompactPhysical())
		must(t, err)
		_, err = etcd.Defragment(t.Context(), a.url(2379))
		must(t, err)
		r.backup(a)
	}
	// etcd allocates a WAL file every 61 MiB. That is not the store's growth, so none may fall into the second part.
	for range 14 {
		writeRound()
	}
	leave("others", fifth+room)
	r.backup(a)
	time.Sleep(6 * time.Second) // the agent surveys the store within two seconds of a snapshot
	for range 8 {
		writeRound()
	}
	r.eventually(2*time.Minute, "a fifth is free", func() error {
		if n := free(); n < fifth {
			return fmt.Errorf("%d MiB are", n>>20)
		}
		return nil
	})
	r.storeSays("can no longer be restored", "journal")
	r.fails(2, "restorable: ", append([]string{"data", "get", "k", "--at", fmt.Sprint(revisions[2])}, r.storeFlags(nil)...)...)

	leave("more", 200<<20)
	r.put(etcd, "k", "refused")
	r.eventually(time.Minute, "status says why", func() error {
		if out, _, _ := r.quorate("status", a.agentFlag()); !strings.Contains(out, "have stopped, because it is full") {
			return fmt.Errorf("it says:\n%s", out)
		}
		return nil
	})
	must(t, os.Remove(filepath.Join(a.dataDir(), "more")))
	r.storeSays("refused", "data", "get", "k")
	r.storeSays("round 17", "data", "get", "k", "--at", fmt.Sprint(revisions[17]))
}
