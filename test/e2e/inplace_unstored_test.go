//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// restoreNewest restores without a point. If that is refused, it pastes the command below the heading.
func (h *host) restoreNewest(heading string, flags ...string) string {
	h.r.t.Helper()
	dry, dryCode := h.command(append([]string{"restore", "--in-place", "--dry-run"}, flags...)...)
	out, code := h.command(append([]string{"restore", "--in-place", "--yes"}, flags...)...)
	if dryCode != code || code != 0 && dry != out {
		h.r.t.Errorf("the dry run exits with %d: %s\nthe restore with %d: %s", dryCode, dry, code, out)
	}
	if code == 0 {
		return out
	}
	h.r.t.Log(out)
	return h.paste(h.r.printed(out, heading)...)
}

// wantKeys wants every member to serve these keys below back/.
func (o *owned) wantKeys(want map[string]string) {
	o.t.Helper()
	for _, h := range o.members {
		if got, _ := o.keysWithRevisions(o.client(h.name)); !maps.Equal(got, want) {
			o.t.Fatalf("lost write: %s has %v, want %v", h.name, got, want)
		}
	}
}

// TestInPlaceKeepsUnstoredWrites: the agent stops, etcd takes more writes, and all members but a are lost.
// A restore without a point ends with every acknowledged write. So does the next, of a cluster that no agent has seen.
func TestInPlaceKeepsUnstoredWrites(t *testing.T) {
	t.Parallel()
	for seed, c := range []struct {
		version string
		members int
	}{{etcdbin.V34, 1}, {etcdbin.V37, 3}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			r, random := newRig(t), rand.New(rand.NewPCG(uint64(seed), 0))
			var all []*host
			for i := range c.members {
				all = append(all, r.machine(string(rune('a'+i)), 11+i))
			}
			a, o, client := all[0], r.own(c.version, all), r.client("a")
			a.backUp()
			a.showsStatus("", fmt.Sprintf(`"healthy_voters": %d`, c.members))
			r.putStored(client, "k", "stored")
			a.term()
			for range 2 {
				want := r.writeAtRandom(client, random)
				_, seen := r.keysWithRevisions(client)
				o.stopEtcd(all...)
				for _, lost := range all[1:] {
					must(t, os.RemoveAll(lost.ownersDir()))
				}
				o.followRestore(a, a.restoreNewest("To keep"))
				o.startEtcd(all...)
				o.wantKeys(want)
				r.wantWatchEnded(client, seen)
			}
			a.backUp("--founding-wait", "5s")
			o.servesAndIsBackedUp("k", "stored")
		})
	}
}

// TestInPlaceUnstoredWritesElsewhere: the restore begins on a member that lacks the last writes, because its
// disk is lost or it stopped first. The commands that it prints do not drop them on the member that has them.
func TestInPlaceUnstoredWritesElsewhere(t *testing.T) {
	t.Parallel()
	for seed, diskIsLost := range []bool{true, false} {
		t.Run(fmt.Sprint("lost disk: ", diskIsLost), func(t *testing.T) {
			t.Parallel()
			r, random := newRig(t), rand.New(rand.NewPCG(uint64(seed), 0))
			a, b, c := r.machine("a", 11), r.machine("b", 12), r.machine("c", 13)
			o, client := r.own(etcdbin.V37, []*host{a, b, c}), r.client("b")
			a.backUp()
			a.showsStatus("", `"healthy_voters": 3`)
			r.putStored(client, "k", "stored")
			a.term()
			r.put(r.client("a"), "k", "unstored")
			o.stopEtcd(a)
			want := r.writeAtRandom(client, random)
			o.stopEtcd(b, c)
			must(t, os.RemoveAll(c.ownersDir()))
			if diskIsLost {
				must(t, os.RemoveAll(a.ownersDir()))
			}
			command := o.commandFor(b, a, a.restoreNewest("To keep"))
			refusal := b.paste("! " + command)
			o.followRestore(b, b.paste(r.printed(refusal, "To keep")...))
			o.startEtcd(a, b, c)
			o.wantKeys(want)
		})
	}
}

// TestInPlaceUnstoredWritesInWAL: the database is damaged, and the writes are only in the WAL.
func TestInPlaceUnstoredWritesInWAL(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	o, c := r.own(etcdbin.V37, []*host{a}), r.client("a")
	a.backUp()
	r.putStored(c, "k", "stored")
	a.term()
	want := r.writeAtRandom(c, rand.New(rand.NewPCG(0, 0)))
	o.stopEtcd(a)
	must(t, os.WriteFile(filepath.Join(a.ownersDir(), "member/snap/db"), []byte("damaged"), 0o600))
	if out := a.restoreNewest("To keep"); strings.Contains(out, "(index 1)") {
		t.Errorf("want the WAL's last index in: %s", out)
	}
	o.startEtcd(a)
	o.wantKeys(want)
}

// TestInPlaceUnstoredWritesApart: the writes are in a separate WAL directory without a link, and an
// interrupted restore has already moved the database.
func TestInPlaceUnstoredWritesApart(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, wal := r.machine("a", 11), filepath.Join(t.TempDir(), "wal")
	o, c := r.own(etcdbin.V37, []*host{a}, "--wal-dir", wal), r.client("a")
	r.put(c, "k", "first")
	member, work := filepath.Join(a.ownersDir(), "member"), filepath.Join(a.ownersDir(), "quorate")
	must(t, os.Symlink(wal, member+"/wal"))
	a.backUp()
	r.putStored(c, "k", "stored")
	a.term()
	want := r.writeAtRandom(c, rand.New(rand.NewPCG(0, 0)))
	o.stopEtcd(a)
	must(t, os.Remove(member+"/wal"))
	refusal, _ := a.command("restore", "--in-place", "--yes")
	keep := r.printed(refusal, "To keep")

	must(t, errors.Join(os.MkdirAll(work+"/aside/cut", 0o700), os.Rename(member, work+"/aside/cut/member"),
		os.WriteFile(work+"/restore-pending.json", fmt.Appendf(nil, `{"quarantine":"cut","wal_dir":%q,"wal_link":%[1]q}`, wal), 0o600)))
	a.wantRefusal(strings.TrimSpace(keep[0]), "restore", "--in-place", "--yes", "--at", "latest")
	a.paste(keep...)
	o.startEtcd(a)
	o.wantKeys(want)
}

// TestInPlaceWithoutUnstoredWrites: the operator gives the writes up, or the data has none that can be used.
func TestInPlaceWithoutUnstoredWrites(t *testing.T) {
	t.Parallel()
	for _, version := range []string{etcdbin.V34, etcdbin.V37} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			a := r.machine("a", 11)
			o, c := r.own(version, []*host{a}), r.client("a")
			a.backUp()
			a.waitsForLine("backups ok", "status")
			r.putStored(c, "k", "stored")
			a.term()
			servesStored := func() {
				t.Helper()
				o.startEtcd(a)
				r.wantValue(c, "k", "stored")
				r.put(c, "k", "unstored")
				o.stopEtcd(a)
			}
			r.put(c, "k", "unstored")
			o.stopEtcd(a)
			a.restoreNewest("To give")
			a.restoreInPlace() // etcd has not run on that data
			servesStored()

			must(t, os.WriteFile(filepath.Join(a.ownersDir(), "member/snap/db"), []byte("damaged"), 0o600))
			a.restoreInPlace()
			servesStored()

			must(t, os.RemoveAll(a.ownersDir()))
			for range 3 { // it has the stored cluster's ID, and its log grows past the stored one
				o.startEtcd(a)
				r.keysWithRevisions(c)
				o.stopEtcd(a)
			}
			a.restoreInPlace()
			servesStored()
		})
	}
}
