package raftlog

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/cluster"
)

// ErrShort means that the WAL does not hold the requested entries as committed yet.
var ErrShort = errors.New("the WAL does not reach that entry")

// Digest hashes the position and content of entries. etcd gives every request its own ID,
// so two logs with the same request at one index also agree before it.
//
// The digest is stored unencrypted. It has only 32 bits, like etcd's HashKV beside it, to
// limit its use for confirming guesses about encrypted values.
func Digest(entries []*raftpb.Entry) string {
	h := sha256.New()
	var head []byte
	for _, e := range entries {
		head = head[:0]
		for _, n := range [...]uint64{e.GetIndex(), e.GetTerm(), uint64(e.GetType()), uint64(len(e.GetData()))} {
			head = binary.AppendUvarint(head, n)
		}
		h.Write(head)
		h.Write(e.GetData())
	}
	return hex.EncodeToString(h.Sum(nil)[:4])
}

// Contains reports whether the WAL in dir has the fingerprinted entries. It returns ErrGap
// if the WAL begins after them, and ErrShort if it ends before them.
func Contains(ctx context.Context, dir string, applied Applied, f cluster.Fingerprint) (bool, error) {
	entries, err := readRange(ctx, dir, applied, f.First, f.Last)
	return err == nil && Digest(entries) == f.Digest, err
}

// maxElections bounds how many empty entries Newest passes over.
const maxElections = 64

// Newest fingerprints the applied entries from the last request on. The empty entries that
// elections leave after it are the same in every history and would not do alone.
func Newest(ctx context.Context, dir string, applied Applied) (cluster.Fingerprint, error) {
	for back := range min(maxElections, applied.Index) {
		first := applied.Index - back
		entries, err := readRange(ctx, dir, applied, first, applied.Index)
		if err != nil {
			return cluster.Fingerprint{}, err
		}
		if len(entries[0].GetData()) > 0 {
			return cluster.Fingerprint{First: first, Last: applied.Index, Digest: Digest(entries)}, nil
		}
	}
	return cluster.Fingerprint{}, errors.New("the end of the WAL holds no request")
}

// readRange waits up to a second for entries that the member has applied: a follower may
// apply an entry before it has written it.
func readRange(ctx context.Context, dir string, applied Applied, first, last uint64) ([]*raftpb.Entry, error) {
	if first > last {
		return nil, fmt.Errorf("%w: no entries lie between %d and %d", ErrGap, first, last)
	}
	r, err := Open(dir, first)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var entries []*raftpb.Entry
	for waits := 0; r.Next() <= last; {
		some, err := r.Read(ctx, applied, int(min(last-r.Next()+1, 4096))*overhead)
		if err != nil {
			return nil, err
		}
		if entries = append(entries, some...); len(some) > 0 {
			continue
		}
		if waits++; applied.Index < last || waits > 50 {
			return nil, fmt.Errorf("reading entry %d: %w", r.Next(), ErrShort)
		}
		time.Sleep(20 * time.Millisecond)
	}
	return entries[:last-first+1], nil
}
