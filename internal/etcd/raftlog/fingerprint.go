package raftlog

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"sort"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/cluster"
)

// ErrShort means that the WAL does not hold the requested entries as committed yet.
var ErrShort = errors.New("the WAL does not reach that entry")

// Digest hashes the position and content of entries. etcd gives every request its own ID, so two
// logs with the same request at one index also agree before it, unless a Raft term was used twice.
// SinceTermOf covers that case.
//
// The digest is stored unencrypted. It has only 32 bits, like etcd's HashKV beside it, to
// limit its use for confirming guesses about encrypted values.
func Digest(entries []*raftpb.Entry) string {
	d := digester{sha256.New()}
	d.add(entries)
	return d.digest()
}

type digester struct{ hash hash.Hash }

func (d digester) add(entries []*raftpb.Entry) {
	var head []byte
	for _, e := range entries {
		head = head[:0]
		for _, n := range [...]uint64{e.GetIndex(), e.GetTerm(), uint64(e.GetType()), uint64(len(e.GetData()))} {
			head = binary.AppendUvarint(head, n)
		}
		d.hash.Write(head)
		d.hash.Write(e.GetData())
	}
}

func (d digester) digest() string { return hex.EncodeToString(d.hash.Sum(nil)[:4]) }

// Contains reports whether the WAL in dir has the fingerprinted entries. It returns ErrGap
// if the WAL begins after them, and ErrShort if it ends before them.
func Contains(ctx context.Context, dir string, applied Applied, f cluster.Fingerprint) (bool, error) {
	own, err := fingerprint(ctx, dir, applied, f.First, f.Last)
	return err == nil && own == f, err
}

// maxElections bounds how many empty entries Newest passes over.
const maxElections = 64

// Newest fingerprints the applied entries from the last request on. The empty entries that
// elections leave after it are the same in every history and would not do alone.
func Newest(ctx context.Context, dir string, applied Applied) (cluster.Fingerprint, error) {
	for back := range min(maxElections, applied.Index) {
		e, err := entryAt(ctx, dir, applied, applied.Index-back)
		if err != nil {
			return cluster.Fingerprint{}, err
		}
		if len(e.GetData()) > 0 {
			return fingerprint(ctx, dir, applied, e.GetIndex(), applied.Index)
		}
	}
	return cluster.Fingerprint{}, errors.New("the end of the WAL holds no request")
}

// SinceTermOf fingerprints the applied entries from the start of the Raft term that includes index.
// If two leaders have used that term, Raft lets a follower keep the first leader's entries and
// continue with the second's. Only the start of the term then tells the logs apart.
//
// An index beyond the applied one stands for that one. If the WAL begins within the term, so does the fingerprint.
func SinceTermOf(ctx context.Context, dir string, applied Applied, index uint64) (cluster.Fingerprint, error) {
	within, err := entryAt(ctx, dir, applied, min(index, applied.Index))
	if err != nil {
		return cluster.Fingerprint{}, err
	}
	first := sort.Search(int(within.GetIndex()), func(i int) bool {
		e, err := entryAt(ctx, dir, applied, uint64(i))
		return err == nil && e.GetTerm() == within.GetTerm()
	})
	return fingerprint(ctx, dir, applied, uint64(first), applied.Index)
}

func fingerprint(ctx context.Context, dir string, applied Applied, first, last uint64) (cluster.Fingerprint, error) {
	d := digester{sha256.New()}
	if err := readRange(ctx, dir, applied, first, last, d.add); err != nil {
		return cluster.Fingerprint{}, err
	}
	return cluster.Fingerprint{First: first, Last: last, Digest: d.digest()}, nil
}

func entryAt(ctx context.Context, dir string, applied Applied, index uint64) (e *raftpb.Entry, err error) {
	err = readRange(ctx, dir, applied, index, index, func(entries []*raftpb.Entry) { e = entries[0] })
	return e, err
}

// readRange passes the entries to use, some at a time. It waits up to a second for entries that
// the member has applied: a follower may apply an entry before it has written it.
func readRange(ctx context.Context, dir string, applied Applied, first, last uint64, use func([]*raftpb.Entry)) error {
	if first == 0 || first > last {
		return fmt.Errorf("%w: no entries lie between %d and %d", ErrGap, first, last)
	}
	r, err := Open(dir, first)
	if err != nil {
		return err
	}
	defer r.Close()
	for waits := 0; r.Next() <= last; {
		some, err := r.Read(ctx, applied, int(min(last-r.Next()+1, 4096))*overhead) // none is smaller, so none is beyond last
		if err != nil {
			return err
		}
		if len(some) > 0 {
			use(some)
			continue
		}
		if waits++; applied.Index < last || waits > 50 {
			return fmt.Errorf("reading entry %d: %w", r.Next(), ErrShort)
		}
		time.Sleep(20 * time.Millisecond)
	}
	return nil
}
