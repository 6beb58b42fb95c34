package keytable

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/quorate/quorate/internal/etcd/raftlog/skim"
)

// Lookup returns the revision of an etcd database file, and its wanted keys in order. It is faster
// than Load, because it decodes no other key. It closes the file. An error of progress ends it.
func Lookup(db *os.File, wanted func(key []byte) bool, progress func(done int64) error) (revision int64, found []*mvccpb.KeyValue, err error) {
	s, current := &snapshot{file: db}, map[string]*mvccpb.KeyValue{}
	defer func() { err = errors.Join(err, s.close()) }()
	if revision, err = s.compacted(); err != nil {
		return 0, nil, err
	}
	err = s.records(progress, func(at, data []byte) error {
		revision = max(revision, mvcc.BytesToRev(at).Main)
		if key := skim.KeyOf(data); len(key) == 0 || !wanted(key) {
			return nil
		}
		r, value, err := decode(data)
		if err != nil {
			return err
		}
		kv := r.withoutValue()
		kv.Value, kv.ModRevision = bytes.Clone(value), mvcc.BytesToRev(at).Main
		if current[string(kv.Key)] = kv; mvcc.IsTombstone(at) {
			delete(current, string(kv.Key))
		}
		return nil
	})
	found = slices.SortedFunc(maps.Values(current), func(a, b *mvccpb.KeyValue) int { return bytes.Compare(a.Key, b.Key) })
	return max(1, revision), found, err
}
