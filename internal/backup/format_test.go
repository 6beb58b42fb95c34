package backup

import (
	"bytes"
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/format"
)

// A flipped bit turns format 1 into 3. That is damage, and must not block a restore.
func TestDamagedFormatIsNotNewer(t *testing.T) {
	data, err := encodeManifest(cluster.Backup{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, err = decodeManifest(bytes.Replace(data, []byte(`"format": 1`), []byte(`"format": 3`), 1), nil)
	if !errors.Is(err, ErrDamaged) || errors.Is(err, format.ErrNewer) {
		t.Errorf("got %v, want damage", err)
	}
}

func TestCopyKeepsANewerManifest(t *testing.T) {
	const newer = `{"format": 2}`
	ctx, from, to := t.Context(), newStore(t), newStore(t)
	b := mustTake(t, from, newFakeSource(1, 4096), metaAt(1, testNow))
	if err := errors.Join(copyOne(ctx, from, to, b.Object), to.Create(ctx, b.Key, []byte(newer))); err != nil {
		t.Fatal(err)
	}
	if err := copyManifest(ctx, from, to, b.Key); !errors.Is(err, format.ErrNewer) {
		t.Errorf("got %v, want a refusal", err)
	}
	if got, err := to.Read(ctx, b.Key); err != nil || string(got) != newer {
		t.Errorf("the copy is now %s, %v", got, err)
	}
}
