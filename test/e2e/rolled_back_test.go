//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// firstBackup waits until the keeper has taken the one that it takes by itself.
func (r *rig) firstBackup(h *host) {
	r.t.Helper()
	r.eventually(30*time.Second, "the first backup", func() error {
		s, err := h.status()
		if err == nil && s.Backup == nil {
			err = errors.New("there is none")
		}
		return err
	})
}

// madeUpFor waits until the leader's agent has said what the store lacks, and a full
// snapshot has ended the alarm.
func (r *rig) madeUpFor(limit time.Duration, all func(index uint64, revision int64) bool) {
	r.t.Helper()
	r.eventually(limit, "the keeper says so", func() error {
		if !strings.Contains(r.logs(), "the store has lost backups or log segments") {
			return errors.New("nobody does")
		}
		return nil
	})
	r.eventually(150*time.Second, "it is alarmed until the store holds all", func() error {
		for _, h := range r.nodes { // a may not have heard of the leader's alarm yet
			if h.metric("quorate_store_rolled_back") == "1" {
				return errors.New(h.name + " is alarmed")
			}
		}
		s, err := r.nodes["a"].status()
		switch {
		case err != nil:
			return err
		case s.Has("store_rolled_back"):
			return errors.New(s.Reason)
		case s.Backup != nil && all(s.Backup.Index, s.Backup.Revision):
			return nil
		}
		p, err := r.stored()
		if err == nil && !all(p.Last.Index, p.Last.Revision) {
			err = fmt.Errorf("%+v, and the log to %+v", s.Backup, p.Last)
		}
		return err
	})
	r.notRolledBack()
}

func (r *rig) notRolledBack() {
	r.t.Helper()
	for _, h := range r.nodes {
		if v := h.metric("quorate_store_rolled_back"); v != "0" {
			r.t.Errorf("%s: quorate_store_rolled_back %q", h.name, v)
		}
	}
}

// TestStoreRolledBackBeneath: somebody puts an old copy of the store in its place
// while all run and clients write. What is stored from then on has a gap before it:
// the keeper says so within two minutes, and makes up for it, so that what a restore
// brings back is everything.
func TestStoreRolledBackBeneath(t *testing.T) {
	t.Parallel()
	r, a, _, _ := formed(t, "--backup-interval", "1h")
	client := r.client("a", "b", "c")
	r.firstBackup(a)
	r.put(client, "k", "1")
	r.awaitShipped(client)
	store, old := filepath.Join(r.dir, "store"), filepath.Join(r.dir, "old")
	must(t, os.CopyFS(old, os.DirFS(store)))
	for i := range 5 { // each in a segment of its own
		r.put(client, "k", fmt.Sprint(2+i))
		r.awaitShipped(client)
	}
	must(t, os.Rename(store, store+"-new"))
	must(t, os.Rename(old, store))
	writes := r.load(client, "after/", 10*time.Second)
	r.madeUpFor(100*time.Second, func(_ uint64, revision int64) bool { return revision >= 6 })
	writes.end()
	r.put(client, "k", "last")
	r.awaitShipped(client)
}
