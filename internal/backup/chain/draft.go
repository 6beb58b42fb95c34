package chain

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"os"
	"strings"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// draft is a pack in an unlinked file. The file begins with space for the largest index.
type draft struct {
	dir string

	file  *os.File // nil while it is empty
	out   io.Writer
	hash  hash.Hash // of the segments as they were read, so that the disk is checked too
	first uint64
	sizes []uint32
	bytes int64
}

func (d *draft) isFull() bool { return len(d.sizes) == maxPacked || d.bytes >= packBytes }

// add appends the next segment.
func (d *draft) add(number uint64, object []byte) (err error) {
	if d.file == nil {
		if d.file, err = scratch.File(d.dir); err != nil {
			return err
		}
		d.first, d.hash = number, sha256.New()
		d.out = io.MultiWriter(reserve.Rule(reserve.CheckScratch).Writer(io.NewOffsetWriter(d.file, indexSize(maxPacked)), d.dir), d.hash)
	}
	d.sizes, d.bytes = append(d.sizes, uint32(len(object))), d.bytes+int64(len(object))
	_, err = d.out.Write(object)
	return err
}

// discard makes the draft empty.
func (d *draft) discard() {
	if d.file != nil {
		d.file.Close()
	}
	*d = draft{dir: d.dir}
}

// store uploads the pack and reads it back. A pack that fails stays, because another packer may
// have read it intact and deleted its segments.
func (d *draft) store(ctx context.Context, st *store.Store, in id) error {
	index := PackIndex(d.sizes)
	start := indexSize(maxPacked) - int64(len(index))
	if _, err := d.file.WriteAt(index, start); err != nil {
		return err
	}
	key := PackKey(in.epoch, in.chain, d.first, d.first+uint64(len(d.sizes))-1, strings.ToLower(rand.Text()[:12]))
	if err := st.UploadSection(ctx, key, io.NewSectionReader(d.file, start, int64(len(index))+d.bytes)); err != nil {
		return err
	}
	stored, err := st.NewReader(ctx, key)
	if err != nil {
		return err
	}
	defer stored.Close()
	storedIndex, err := io.ReadAll(io.LimitReader(stored, int64(len(index))))
	if err != nil {
		return err
	}
	segments := sha256.New()
	if _, err := io.Copy(segments, stored); err != nil {
		return err
	}
	if !bytes.Equal(storedIndex, index) || !bytes.Equal(segments.Sum(nil), d.hash.Sum(nil)) {
		return fmt.Errorf("reading back %s: it differs from what was written, so its segments stay", key)
	}
	return nil
}
