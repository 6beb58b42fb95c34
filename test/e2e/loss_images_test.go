//go:build integration

package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestTotalLossOntoMixedImages: a cluster on etcd 3.4 loses every disk twice. First one of the new
// machines has only the built-in etcd, and gets 3.4 later. Then two have, and the third never gets 3.7.
func TestTotalLossOntoMixedImages(t *testing.T) {
	t.Parallel()
	r, a, b, c := formedAs(t, etcdbin.V34)
	loseAll := func(key string) {
		client := r.client("a", "b", "c")
		r.backup(b)
		r.put(client, key, "before")
		r.awaitShipped(client)
		wipeAll(a, b, c)
	}

	loseAll("first")
	a.start()
	b.start("--etcd", b.versions())
	c.start("--etcd", c.versions())
	r.runs(2*time.Minute, etcdbin.V34, "b", "c")
	b.statusSays(`(?m)^a .*install etcd 3\.4, and name it in --etcd.*no_joinable_version`)
	r.wantValue(r.client("b", "c"), "first", "before")
	r.put(r.client("b", "c"), "first", "after")
	if s, err := b.status(); err != nil || s.EtcdChanged != "" {
		t.Errorf("the version is the same, and status says %q (%v)", s.EtcdChanged, err)
	}
	etcdbin.Add(t, filepath.Join(a.dataDir(), etcd.KeptDir), etcdbin.V34)
	r.voters(time.Minute, "a", "b", "c")
	r.runs(10*time.Second, etcdbin.V34, "a")
	r.wantValue(r.client("a"), "first", "after")

	loseAll("second")
	startAll(a, b)
	c.start("--etcd", c.versions())
	r.runs(2*time.Minute, "3.7", "a", "b")
	a.statusSays(`the recovery that began epoch 3 changed etcd from 3\.4 to 3\.7`)
	a.statusSays(`(?m)^c .*install etcd 3\.7, and name it in --etcd.*no_joinable_version`)
	r.wantValue(r.client("a", "b"), "first", "after")
	r.wantValue(r.client("a", "b"), "second", "before")
	r.put(r.client("a", "b"), "second", "after")
	r.eventually(time.Minute, "backups continue without c", func() error {
		s, err := a.status()
		if err == nil && (s.Backup == nil || s.Backup.Epoch != 3) {
			err = fmt.Errorf("the newest backup is %+v", s.Backup)
		}
		return err
	})
	r.wantValue(r.client("b"), "second", "after")
}
