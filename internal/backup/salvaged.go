package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// These functions store the one snapshot of a salvaged history. Like Take, they write the manifest last.

// CopyAs stores a snapshot again, in the history that meta names. The object is copied as it is, so
// no key is needed to open it. One that is damaged or gone is ErrDamaged.
func CopyAs(ctx context.Context, st Store, original cluster.Backup, meta Meta) (cluster.Backup, error) {
	meta.Now = original.At
	state := cluster.EtcdState{Revision: original.Revision, Applied: original.Index, Term: original.Term, Version: original.Etcd, ClusterID: original.ClusterID}
	b, err := describe(state, meta, sealerOf(st))
	if err != nil {
		return b, err
	}
	if (b.Encryption != "") != (original.Encryption != "") {
		return b, fmt.Errorf("%w: %s is not encrypted as new backups are", ErrDamaged, original.Key)
	}
	b.Keys, b.Entries = original.Keys, original.Entries
	b.Size, b.SHA256, b.StoredSize, b.StoredSHA = original.Size, original.SHA256, original.StoredSize, original.StoredSHA
	r, err := openChecked(ctx, st, original)
	if err != nil {
		return b, err
	}
	defer r.Close()
	if _, err := st.Upload(ctx, b.Object, r); err != nil {
		return b, fmt.Errorf("copying %s: %w", original.Object, err)
	}
	return b, writeManifest(ctx, st, b)
}

// TakeStopped stores the database file of a stopped member. A bad file is ErrDamaged.
func TakeStopped(ctx context.Context, st Store, db string, state cluster.EtcdState, meta Meta) (cluster.Backup, error) {
	c, err := Inspect(db)
	if err != nil {
		return cluster.Backup{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	state.Applied, state.Revision = c.Index, c.Revision
	b, err := describe(state, meta, sealerOf(st))
	if err != nil {
		return b, err
	}
	b.Keys = c.Keys
	f, err := os.Open(db)
	if err != nil {
		return b, err
	}
	defer f.Close()
	return storeStopped(ctx, st, stoppedFile{f}, b)
}

// stoppedFile is a database that nothing writes to, so it needs no hash behind it.
type stoppedFile struct{ *os.File }

func (f stoppedFile) vouchedSize() int64 {
	size, _ := f.Seek(0, io.SeekEnd) // 0 fails the snapshot
	return size
}

// VerifyStored checks a snapshot's object against its manifest, without unpacking it.
func VerifyStored(ctx context.Context, st Store, b cluster.Backup) error {
	r, err := openChecked(ctx, st, b)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.Copy(io.Discard, r)
	return err
}

// openChecked reads a snapshot's object as it is stored. One that is damaged or gone is ErrDamaged.
func openChecked(ctx context.Context, st Store, b cluster.Backup) (io.ReadCloser, error) {
	r, err := st.NewReader(ctx, b.Object)
	if errors.Is(err, store.ErrNotFound) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	passed := newTally()
	return readCloser{&checked{io.TeeReader(r, &passed), &passed, &b}, r}, err
}
