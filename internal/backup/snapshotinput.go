package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/quorate/quorate/internal/backup/packed"
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// maxTail is how much may follow a database's last page. bbolt grows its file 16 MiB at a time.
const maxTail = 64 << 20

// ErrNoDatabase means that an input is not an etcd database, nor an archive.
var ErrNoDatabase = errors.New("not an etcd snapshot")

// Unpacker copies an import's input into temporary files without a name.
type Unpacker struct {
	Dir   string // on whose file system they are
	Limit int64  // bytes
	// Other may take content that is no database, outside an archive. nil refuses it.
	Other func(packed.File) (*os.File, error)
}

// Unpack returns the only database in r, which may be compressed or an archive. The caller closes it.
func (u Unpacker) Unpack(ctx context.Context, r io.Reader) (found *os.File, err error) {
	var first string
	w := packed.Walker{Limit: u.Limit, Spool: u.Spool, Visit: func(f packed.File) (err error) {
		switch isDatabase := IsDatabase(bytes.NewReader(f.Head)); {
		case isDatabase && found != nil:
			return fmt.Errorf("the archive also has the database %q; extract the one to import", first)
		case isDatabase:
			first = f.Entry
			found, err = u.database(f)
		case f.Entry != "":
		case u.Other == nil:
			return ErrNoDatabase
		default:
			found, err = u.Other(f)
		}
		return err
	}}
	switch err := w.Walk(ctx, r); {
	case err != nil && found != nil:
		return nil, errors.Join(err, found.Close())
	case err != nil:
		return nil, err
	case found == nil:
		return nil, errors.New("the archive contains no etcd snapshot")
	}
	return found, nil
}

// database copies little more than the database's header announces, and refuses too much at once.
func (u Unpacker) database(f packed.File) (*os.File, error) {
	_, _, size, err := announced(bytes.NewReader(f.Head))
	if err != nil {
		return nil, err
	}
	if size > u.Limit {
		return nil, packed.TooLarge(u.Limit)
	}
	if err := reserve.CheckScratch(u.Dir, size); err != nil {
		return nil, err
	}
	rest := &io.LimitedReader{R: f, N: size + maxTail}
	db, err := u.Spool(rest)
	if err != nil {
		return nil, err
	}
	if rest.N == 0 {
		err = fmt.Errorf("%w: it is much longer than the %d bytes in its header", ErrDamaged, size)
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

// Spool copies r into a temporary file, and stops before the disk is full.
func (u Unpacker) Spool(r io.Reader) (*os.File, error) {
	f, err := scratch.File(u.Dir)
	if err != nil {
		return nil, err
	}
	if _, err = io.Copy(reserve.Rule(reserve.CheckScratch).Writer(f, u.Dir), r); err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// announced returns a database's current meta, its offset, and the size of the pages in use.
func announced(f io.ReaderAt) (at int64, meta []byte, size int64, err error) {
	at, meta, err = newestMeta(f)
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: it is truncated", ErrDamaged)
	}
	if err != nil {
		return 0, nil, 0, err
	}
	pageSize, pages := uint64(native.Uint32(meta[8:])), native.Uint64(meta[metaHighest:])
	if pages < 2 || pages > math.MaxInt64/2/pageSize {
		return 0, nil, 0, fmt.Errorf("%w: its header announces %d pages", ErrDamaged, pages)
	}
	return at, meta, int64(pages * pageSize), nil
}

// Rehash turns a temporary copy of a database into a snapshot file, whatever hash it had, if its
// pages are sound. A bad file is ErrDamaged.
func Rehash(ctx context.Context, f *os.File) error {
	at, meta, size, err := announced(f)
	if err != nil {
		return err
	}
	if info, err := f.Stat(); err != nil {
		return err
	} else if info.Size() < size {
		return fmt.Errorf("%w: it is truncated: it has %d of %d bytes", ErrDamaged, info.Size(), size)
	}
	if err := checkPages(ctx, f, meta); err != nil {
		return err
	}
	// A stored list of free pages has not been checked. Without one, etcd finds them itself.
	native.PutUint64(meta[metaFreelist:], noFreelist)
	native.PutUint64(meta[metaChecksum:], checksum(meta))
	if _, err := f.WriteAt(meta, at); err != nil {
		return err
	}
	h := sha256.New()
	if _, err := io.Copy(h, io.NewSectionReader(f, 0, size)); err != nil {
		return err
	}
	if _, err := f.WriteAt(h.Sum(nil), size); err != nil {
		return err
	}
	return f.Truncate(size + sha256.Size)
}
