package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/durable"
)

// A snapshot file is what `etcdctl snapshot save` writes: a database followed by its SHA-256.

// IsDatabase reports whether the file begins like a bbolt database, as a snapshot file does.
func IsDatabase(f io.ReaderAt) bool {
	var magic [4]byte
	_, err := f.ReadAt(magic[:], pageHeader)
	return err == nil && native.Uint32(magic[:]) == metaMagic
}

// CheckFile verifies a snapshot file's hash and reads all its keys. A bad file is ErrDamaged.
func CheckFile(f *os.File) (Contents, error) {
	info, err := f.Stat()
	if err != nil {
		return Contents{}, err
	}
	if info.Size()%page != sha256.Size {
		return Contents{}, fmt.Errorf("%w: it does not end with a checksum: it is truncated, or a copy of member/snap/db, which needs --skip-hash-check", ErrDamaged)
	}
	h, want, size := sha256.New(), make([]byte, sha256.Size), info.Size()-sha256.Size
	if _, err := io.Copy(h, io.NewSectionReader(f, 0, size)); err != nil {
		return Contents{}, err
	}
	if _, err := f.ReadAt(want, size); err != nil {
		return Contents{}, err
	}
	if !bytes.Equal(h.Sum(nil), want) {
		return Contents{}, fmt.Errorf("%w: its SHA-256 does not match", ErrDamaged)
	}
	return inspectFile(f)
}

// Import stores a checked snapshot file as a backup of epoch 0, which every backup of a running
// cluster outranks.
func Import(ctx context.Context, st Store, f *os.File, c Contents, meta Meta) (cluster.Backup, error) {
	b, err := describe(cluster.EtcdState{Revision: c.Revision, Applied: c.Index, Version: c.Version}, meta, sealerOf(st))
	if err != nil {
		return b, err
	}
	b.Keys, b.Imported = c.Keys, true
	return storeStopped(ctx, st, io.NopCloser(io.NewSectionReader(f, 0, math.MaxInt64)), b)
}

// Export turns the database of a restored data directory into a snapshot file on the same file
// system. The file appears whole or not at all, and an existing one is never overwritten.
func Export(dataDir, file string) error {
	f, err := os.OpenFile(datadir.ToBackendFileName(dataDir), os.O_RDWR|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	h := sha256.New()
	if _, err = io.Copy(h, f); err == nil {
		_, err = f.Write(h.Sum(nil))
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	switch err := os.Link(f.Name(), file); {
	case errors.Is(err, fs.ErrExist):
		return err
	case err != nil: // the file system has no hard links
		return durable.Rename(f.Name(), file)
	}
	return durable.SyncDir(filepath.Dir(file))
}
