package plaintext

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	etcdversion "go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// mixed returns a store with encrypted, signed snapshots at the indexes 10, 29 and 43, and an unencrypted
// one of revision 5. log has a letter for each segment of nine entries from index 11 on: p is plain, e is
// encrypted, capitals are packed together, and a slash begins a new chain.
func mixed(t *testing.T, log string) (st *archive.Archive, manifests []string) {
	ctx, dir := t.Context(), t.TempDir()
	must(t, seal.Generate(dir))
	recipient, err := os.ReadFile(filepath.Join(dir, "recipient.txt"))
	must(t, err)
	keys := seal.New(seal.Keys{Recipients: strings.Fields(string(recipient)), IdentityFile: filepath.Join(dir, "identity.txt"), SignKeyFile: filepath.Join(dir, "sign.pem")})
	dir, manifests = storefixture.Write(t, etcdversion.Version, false, keys)
	raw, err := store.Open(ctx, "file://"+dir, "test")
	must(t, err)
	t.Cleanup(func() { raw.Close() })
	st = archive.New(raw, "test", keys, nil)
	must(t, st.Create(ctx, snapshotKey(5, ""), []byte("secret")))
	plain := chain.NewCodec(nil)
	index := uint64(10)
	for c, letters := range strings.Split(log, "/") {
		var packed []byte
		var sizes []uint32
		for n, letter := range letters {
			s := chain.Segment{Header: chain.Header{Cluster: "test", Epoch: 1, Chain: c + 1, Number: uint64(n + 1), Etcd: etcdversion.Version}}
			if n == 0 {
				s.Base = manifests[0]
			}
			for range 9 {
				index++
				s.Entries = append(s.Entries, &raftpb.Entry{Term: new(uint64(1)), Index: new(index)})
			}
			codec := st.Log.Codec
			if letter == 'p' || letter == 'P' {
				codec = plain
			}
			object, _, err := codec.Encode(s)
			if must(t, err); letter < 'a' {
				packed, sizes = append(packed, object...), append(sizes, uint32(len(object)))
			} else {
				must(t, st.Create(ctx, s.Key(), object))
			}
		}
		if sizes != nil {
			must(t, st.Create(ctx, chain.PackKey(1, c+1, 1, uint64(len(sizes)), "0123456789abcdef"), append(chain.PackIndex(sizes), packed...)))
		}
	}
	return st, manifests
}

func snapshotKey(revision int, history string) string {
	return fmt.Sprintf("backups/0000000001/20260310T120005Z-%d-0123456789abcdef%s.db.zst", revision, history)
}

func purge(t *testing.T, st *archive.Archive) (left Found, stays error) {
	t.Helper()
	p, err := Plan(t.Context(), st, backup.Verify)
	must(t, err)
	must(t, p.Do(t.Context()))
	left, err = Find(t.Context(), st.Store)
	must(t, err)
	return left, errors.Join(p.Stays...)
}

// The newest snapshot needs the log from the fourth segment on.
func TestPurgeLog(t *testing.T) {
	for log, want := range map[string]struct {
		segments int
		stays    bool
	}{
		"eeeee": {5, false}, "ppeee": {3, false}, "pepee": {2, false}, "epeee": {3, false}, "pp/eee": {3, false}, "PEEee": {2, false},
		"ppppe": {2, true}, "pp": {1, true}, "PEEEe": {5, true}, "pppp/e": {2, true},
	} {
		st, _ := mixed(t, log)
		left, stays := purge(t, st)
		chains, err := chain.List(t.Context(), st.Store, 0)
		must(t, err)
		segments := 0
		for _, c := range chains {
			segments += c.Len()
		}
		if segments != want.segments || errors.Is(stays, errNeeded) != want.stays || (left.String() != "") != want.stays {
			t.Errorf("%s: %d segments and %q are left: %v", log, segments, left, stays)
		}
	}
}

func TestPurgeGoesByAnIntactSnapshot(t *testing.T) {
	st, manifests := mixed(t, "pppee")
	must(t, st.Create(t.Context(), snapshotKey(25, ""), []byte("secret")))
	spoil := func(i int) {
		must(t, st.Put(t.Context(), strings.TrimSuffix(manifests[i], ".json")+".db.zst.age", []byte("damaged")))
	}
	spoil(2)
	if left, stays := purge(t, st); !slices.Equal(left.Witnesses(), []string{chain.Key(1, 1, 3), snapshotKey(25, "")}) || stays == nil {
		t.Errorf("%+v is left: %v", left, stays)
	}
	spoil(1)
	spoil(0)
	if _, err := Plan(t.Context(), st, backup.VerifyStored); !errors.Is(err, ErrNoneEncrypted) {
		t.Error(err)
	}
}

func TestPurgeKeepsLostWritesUntilAcknowledged(t *testing.T) {
	ctx := t.Context()
	st, _ := mixed(t, "e")
	must(t, st.Create(ctx, cluster.SalvagePrefix+snapshotKey(99, fmt.Sprint("-h", cluster.FirstSalvaged)), []byte("secret")))
	must(t, st.Create(ctx, chain.Key(1, cluster.FirstSalvaged.FirstChain(), 1), []byte("secret")))
	loss := cluster.Loss{Node: "a", Path: "data", Epoch: 1, MissingIn: 1, At: time.Now()}
	for _, step := range []struct {
		by      string
		objects int
	}{{"", 2}, {"operator", 0}} {
		loss.AcknowledgedBy = step.by
		must(t, ledger.Open(st.Store, "test").AnnounceLoss(ctx, loss))
		_, stays := purge(t, st)
		if left, err := st.List(ctx, cluster.SalvagePrefix); err != nil || len(left) != step.objects || errors.Is(stays, errLost) != (step.by == "") {
			t.Errorf("acknowledged by %q: %v is left: %v, %v", step.by, left, stays, err)
		}
	}
}

// longLog is one pack's worth of segments. The first are archived, and encryption begins twice.
type longLog struct{}

func (longLog) List(context.Context, string) ([]store.Object, error) {
	return []store.Object{{Key: chain.PackKey(1, 1, 1, 8000, "0123456789abcdef")}}, nil
}

func (longLog) Read(_ context.Context, key string) ([]byte, error) {
	body := "age-encryption.org/v1\n"
	switch {
	case key < chain.Key(1, 1, 500):
		return nil, errors.New("archived")
	case key < chain.Key(1, 1, 3000), key == chain.Key(1, 1, 3777):
		body = "secret"
	}
	return append(bytes.Repeat([]byte("\n"), 2), body...), nil
}

func TestLastPlainInALongLog(t *testing.T) {
	chains, err := chain.ListEvery(t.Context(), longLog{})
	must(t, err)
	if last, err := lastPlain(t.Context(), longLog{}, chains[0], 0); last != 3777 || err != nil {
		t.Errorf("got %d, %v", last, err)
	}
}
