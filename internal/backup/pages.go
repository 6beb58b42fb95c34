package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
)

// A branch or leaf page is its header, then its elements, then their keys and values.
const (
	branchFlag   = 0x01
	leafFlag     = 0x02
	elementSize  = 16   // branch: pos, key size uint32, page uint64; leaf: flags, pos, key size, value size uint32
	bucketFlag   = 0x01 // of a leaf element whose value is a bucket
	bucketHeader = 16   // root page, sequence uint64; root 0 is followed by the bucket's only page
	metaRoot     = 16
	maxTreeDepth = 64
	maxPageBytes = 1 << 30
)

// pageCheck walks the tree of a database. bbolt's own check follows a damaged page into unmapped
// memory, in a goroutine whose fault ends the process.
type pageCheck struct {
	file     io.ReaderAt
	pageSize uint64
	used     []bool // by page
}

// checkPages verifies that every page in use lies in the file, belongs to one parent, and has its
// keys in order. The file must be as long as meta says. It cannot find a changed value.
func checkPages(ctx context.Context, f io.ReaderAt, meta []byte) error {
	c := pageCheck{f, uint64(native.Uint32(meta[8:])), make([]bool, native.Uint64(meta[metaHighest:]))}
	return c.page(ctx, native.Uint64(meta[metaRoot:]), nil, nil, 0)
}

func badPage(id uint64, why string) error { return fmt.Errorf("%w: page %d %s", ErrDamaged, id, why) }

// page checks a subtree whose keys must lie in [low, high); nil is no bound.
func (c *pageCheck) page(ctx context.Context, id uint64, low, high []byte, depth int) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if id < 2 || id >= uint64(len(c.used)) {
		return badPage(id, "is outside the database")
	}
	p := make([]byte, c.pageSize)
	if _, err := c.file.ReadAt(p, int64(id*c.pageSize)); err != nil {
		return err
	}
	pages := uint64(native.Uint32(p[12:])) + 1
	if native.Uint64(p) != id || id+pages > uint64(len(c.used)) || pages*c.pageSize > maxPageBytes {
		return badPage(id, "has a wrong header")
	}
	for i := id; i < id+pages; i++ {
		if c.used[i] {
			return badPage(i, "is used twice")
		}
		c.used[i] = true
	}
	if pages > 1 {
		p = make([]byte, pages*c.pageSize)
		if _, err := c.file.ReadAt(p, int64(id*c.pageSize)); err != nil {
			return err
		}
	}
	return c.node(ctx, id, p, low, high, depth)
}

func (c *pageCheck) node(ctx context.Context, id uint64, p, low, high []byte, depth int) error {
	all, err := elementsOf(p)
	if err != nil {
		return badPage(id, err.Error())
	}
	if depth > maxTreeDepth {
		return badPage(id, "is nested too deeply")
	}
	for i, e := range all {
		next := high
		if i+1 < len(all) {
			next = all[i+1].key
		}
		switch {
		case bytes.Compare(e.key, low) < 0, next != nil && bytes.Compare(e.key, next) >= 0:
			err = badPage(id, "has keys out of order")
		case e.branch:
			err = c.page(ctx, e.child, e.key, next, depth+1)
		case !e.bucket:
		case len(e.value) < bucketHeader:
			err = badPage(id, "has a truncated bucket")
		case native.Uint64(e.value) == 0:
			err = c.node(ctx, id, e.value[bucketHeader:], nil, nil, depth+1)
		default:
			err = c.page(ctx, native.Uint64(e.value), nil, nil, depth+1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

type element struct {
	key, value     []byte
	child          uint64
	branch, bucket bool
}

func elementsOf(p []byte) ([]element, error) {
	if len(p) < pageHeader {
		return nil, errors.New("has a truncated bucket")
	}
	flags, count := native.Uint16(p[8:]), int(native.Uint16(p[10:]))
	if flags != leafFlag && (flags != branchFlag || count == 0) || pageHeader+count*elementSize > len(p) {
		return nil, errors.New("has a wrong header")
	}
	all := make([]element, count)
	for i := range all {
		e, rest := &all[i], p[pageHeader+i*elementSize:]
		field := func(n int) uint64 { return uint64(native.Uint32(rest[4*n:])) }
		pos, keySize, valueSize := field(1), field(2), field(3)
		if e.branch = flags == branchFlag; e.branch {
			pos, keySize, valueSize, e.child = field(0), field(1), 0, native.Uint64(rest[8:])
		} else {
			e.bucket = field(0)&bucketFlag != 0
		}
		if keySize == 0 || pos+keySize+valueSize > uint64(len(rest)) {
			return nil, errors.New("has a key outside the page")
		}
		e.key, e.value = rest[pos:][:keySize], rest[pos+keySize:][:valueSize]
	}
	return all, nil
}
