// Package keyfile handles sorted streams of keys that may not fit in memory. It writes them to
// files, reads them back and compares two of them.
package keyfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protodelim"
)

// Keys is a stream of keys in byte order. An error is its last element.
type Keys = iter.Seq2[*mvccpb.KeyValue, error]

const buffer = 256 << 10

// Write stores a stream.
func Write(to io.Writer, keys Keys) error {
	w := bufio.NewWriterSize(to, buffer)
	for kv, err := range keys {
		if err != nil {
			return err
		}
		if _, err := protodelim.MarshalTo(w, kv); err != nil {
			break // Flush reports it
		}
	}
	if err := w.Flush(); err != nil {
		return fmt.Errorf("writing a temporary file: %w", err)
	}
	return nil
}

// Read yields what Write has stored, from the start.
func Read(from io.ReaderAt) Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		r := bufio.NewReaderSize(io.NewSectionReader(from, 0, math.MaxInt64), buffer)
		for {
			kv := new(mvccpb.KeyValue)
			switch err := (protodelim.UnmarshalOptions{MaxSize: -1}).UnmarshalFrom(r, kv); {
			case errors.Is(err, io.EOF):
				return
			case err != nil:
				yield(nil, fmt.Errorf("reading a temporary file: %w", err))
				return
			case !yield(kv, nil):
				return
			}
		}
	}
}

// Pair is one key in two streams. It is nil on the side that lacks the key.
type Pair struct{ Old, New *mvccpb.KeyValue }

// Same reports that both sides have the key, with the same value and lease.
func (p Pair) Same() bool {
	return p.Old != nil && p.New != nil && p.Old.Lease == p.New.Lease && bytes.Equal(p.Old.Value, p.New.Value)
}

// Join yields each key of either stream once, in order.
func Join(before, after Keys) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		next, stop := iter.Pull2(before)
		defer stop()
		old, err, more := next()
		// upTo yields the old keys before key; nil is all.
		upTo := func(key []byte) bool {
			for ; more; old, err, more = next() {
				if err != nil {
					yield(Pair{}, err)
					return false
				}
				if key != nil && bytes.Compare(old.Key, key) >= 0 {
					break
				}
				if !yield(Pair{Old: old}, nil) {
					return false
				}
			}
			return true
		}
		for kv, failed := range after {
			if failed != nil {
				yield(Pair{}, failed)
				return
			}
			if !upTo(kv.Key) {
				return
			}
			p := Pair{New: kv}
			if more && bytes.Equal(old.Key, kv.Key) {
				p.Old = old
				old, err, more = next()
			}
			if !yield(p, nil) {
				return
			}
		}
		upTo(nil)
	}
}
