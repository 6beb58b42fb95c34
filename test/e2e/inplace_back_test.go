//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// writeAtRandom makes puts and deletes below back/, and returns the keys afterwards.
func (r *rig) writeAtRandom(c *clientv3.Client, random *rand.Rand) map[string]string {
	r.t.Helper()
	r.put(c, "back/0", fmt.Sprint(random.Int()))
	for range 20 + random.IntN(20) {
		key := fmt.Sprint("back/", random.IntN(12))
		op := clientv3.OpPut(key, fmt.Sprint(random.Int()))
		if random.IntN(4) == 0 {
			op = clientv3.OpDelete(key)
		}
		_, err := c.Do(r.t.Context(), op)
		must(r.t, err)
	}
	keys, _ := r.keysWithRevisions(c)
	return keys
}

// keysWithRevisions returns the keys below back/, and etcd's revision.
func (r *rig) keysWithRevisions(c *clientv3.Client) (keys map[string]string, revision int64) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), ownedPatience)
	defer cancel()
	got, err := c.Get(ctx, "back/", clientv3.WithPrefix())
	must(r.t, err)
	keys = map[string]string{}
	for _, kv := range got.Kvs {
		keys[string(kv.Key)] = fmt.Sprintf("%s@%d", kv.Value, kv.ModRevision)
	}
	return keys, got.Header.Revision
}

// wantWatchEnded checks what a kubelet needs: its watch from that revision ends, so that it lists again.
func (r *rig) wantWatchEnded(c *clientv3.Client, seen int64) {
	r.t.Helper()
	if _, now := r.keysWithRevisions(c); now <= seen {
		r.t.Fatalf("the revision has fallen from %d to %d", seen, now)
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), ownedPatience)
	defer cancel()
	if got := <-c.Watch(ctx, "k", clientv3.WithRev(seen+1)); !errors.Is(got.Err(), rpctypes.ErrCompacted) {
		r.t.Errorf("a watch from revision %d gets %+v", seen, got)
	}
}

// TestInPlaceWayBack: the printed way back returns every acknowledged write, whether or not the store has
// it, and raises the revision. So does the way back from that. etcd is killed, so its database lags its WAL.
func TestInPlaceWayBack(t *testing.T) {
	t.Parallel()
	for seed, c := range []struct {
		version             string
		members             int
		agentStops, ownDisk bool // ownDisk: for the WAL
	}{
		{etcdbin.V34, 1, true, false},
		{etcdbin.V37, 1, true, true},
		{etcdbin.V36, 1, false, true},
		{etcdbin.V35, 3, true, true},
		{etcdbin.V37, 3, false, false},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			r, random := newRig(t), rand.New(rand.NewPCG(uint64(seed), 0))
			var all []*host
			for i := range c.members {
				all = append(all, r.machine(string(rune('a'+i)), 11+i))
			}
			a, o, client := all[0], r.own(c.version, all), r.client("a")
			r.put(client, "k", "first")
			if c.ownDisk {
				o.moveWALs()
			}
			a.backUp()
			a.showsStatus("", fmt.Sprintf(`"healthy_voters": %d`, c.members))
			r.writeAtRandom(client, random)
			good := fmt.Sprint(r.putStored(client, "k", "good"))
			if c.agentStops {
				a.term()
			}
			if len(all) > 1 { // its old data lacks the last writes
				o.stopEtcd(all[2])
			}
			want := r.writeAtRandom(client, random)
			if !c.agentStops {
				r.putStored(client, "k", "stored")
			}
			o.stopEtcd(all...)
			said := o.followRestore(a, a.restoreInPlace("--at", good))
			if len(all) > 1 && !c.agentStops {
				lagging := regexp.MustCompile(`old data: (\S+)`).FindStringSubmatch(said[all[2]])[1]
				a.wantRefusal("this may lose writes", "restore", "--in-place", "--from", lagging)
			}

			for range 2 {
				o.startEtcd(all...)
				written := r.writeAtRandom(client, random)
				_, seen := r.keysWithRevisions(client)
				o.stopEtcd(all...)
				last := endsLast(t, said)
				said = o.followRestore(last, last.paste(r.printed(said[last], "To go back")...))
				o.startEtcd(all...)
				for _, h := range all {
					if got, _ := r.keysWithRevisions(r.client(h.name)); !maps.Equal(got, want) {
						t.Fatalf("lost write: %s has %v, want %v", h.name, got, want)
					}
					r.wantWatchEnded(r.client(h.name), seen)
				}
				o.stopEtcd(all...)
				want = written
			}
		})
	}
}

// moveWALs gives each member a separate WAL directory, with a link to it.
func (o *owned) moveWALs() {
	o.stopEtcd(o.members...)
	for _, h := range o.members {
		usual, separate := filepath.Join(h.ownersDir(), "member", "wal"), h.ownersDir()+"-wal"
		must(o.t, errors.Join(os.Rename(usual, separate), os.Symlink(separate, usual)))
	}
	o.startEtcd(o.members...)
}

// followRestore restores the other members as the first one's output says, and returns every member's output.
func (o *owned) followRestore(first *host, out string) map[*host]string {
	o.t.Helper()
	said := map[*host]string{first: out}
	for _, h := range o.members {
		if h != first {
			said[h] = h.paste(o.commandFor(h, first, out))
		}
	}
	return said
}

// commandFor returns the command that first has printed for h, and makes the copy that it needs.
func (o *owned) commandFor(h, first *host, out string) string {
	o.t.Helper()
	command := strings.ReplaceAll(o.printed(out, "on "+h.name+":")[0], first.ownersDir(), h.ownersDir())
	command = regexp.MustCompile(` --wal-dir \S+`).ReplaceAllString(command, "") // a guess; the link has it
	if source := regexp.MustCompile(`COPY is a copy of (\S+),`).FindStringSubmatch(out); source != nil {
		copied := filepath.Join(o.t.TempDir(), "copy")
		h.paste("cp -rL " + source[1] + " " + copied)
		command = strings.Replace(command, "COPY", copied, 1)
	}
	return command
}

// endsLast returns the member whose old data has the highest term, and then index. One member prints neither.
func endsLast(t *testing.T, said map[*host]string) (last *host) {
	t.Helper()
	var highest string
	for h, out := range said {
		var term, index int
		if _, err := fmt.Sscanf(regexp.MustCompile(`term \d+, index \d+`).FindString(out), "term %d, index %d", &term, &index); err != nil && len(said) > 1 {
			t.Fatalf("%s does not say where its old data ends: %s", h.name, out)
		}
		if end := fmt.Sprintf("%020d %020d", term, index); end > highest {
			last, highest = h, end
		}
	}
	return last
}

// TestInPlaceFromRefuses: --from takes only a whole data directory that is not in use, and changes nothing otherwise.
func TestInPlaceFromRefuses(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	o, c := r.own(etcdbin.V37, []*host{a}), r.client("a")
	r.put(c, "k", "first")
	o.moveWALs()
	a.backUp()
	good := fmt.Sprint(r.putStored(c, "k", "good"))
	r.putStored(c, "k", "spoilt")
	o.stopEtcd(a)
	old := regexp.MustCompile(`old data: (\S+)`).FindStringSubmatch(a.restoreInPlace("--at", good))[1]

	a.wantRefusal("requires --in-place", "restore", "--to", t.TempDir(), "--from", old)
	a.wantRefusal("cannot be combined", "restore", "--in-place", "--yes", "--from", old, "--at", good)
	a.wantRefusal("holds no data", "restore", "--in-place", "--yes", "--from", t.TempDir())
	a.wantRefusal("etcd's current WAL", "restore", "--in-place", "--yes", "--from", a.ownersDir())
	must(t, os.WriteFile(filepath.Join(old, "member/snap/db"), []byte("damaged"), 0o600))
	a.wantRefusal(old+" holds no data", "restore", "--in-place", "--yes", "--from", old, "--store", t.TempDir()) // no stored state leads to its WAL
	a.paste("ln -sfn $(readlink " + a.ownersDir() + "/member/wal) " + old + "/member/wal")                       // as 0.5.0 leaves it
	a.wantRefusal("etcd's current WAL", "restore", "--in-place", "--yes", "--from", old)
	o.startEtcd(a)
	o.servesAndIsBackedUp("k", "good")
}
