package etcd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v2store"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate/internal/etcd/raftlog/skim"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/volume"
)

// V2Reader finds out, over and over, whether a data directory holds content of
// the v2 store: etcd 3.6 does not start on any, and panics over a write to it
// that is left in the log. It says what `etcdutl check v2store` of 3.5.33 says,
// and needs no etcd to be stopped: it takes no locks. A log that it has read
// before it reads on from there. Not for concurrent use.
type V2Reader struct {
	snaps string // directory of the v2 store's snapshots
	wal   walReader
	last  v2Snapshot
}

// v2Snapshot is what a snapshot of the v2 store holds. The zero value stands for none.
type v2Snapshot struct {
	file          fs.FileInfo
	index         uint64
	content, keys bool
}

// NewV2Reader reads etcd's data directory.
func NewV2Reader(etcdDir string) *V2Reader {
	return &V2Reader{snaps: filepath.Dir(datadir.ToBackendFileName(etcdDir)), wal: walReader{dir: datadir.ToWALDir(etcdDir), v2: true}}
}

// V2 is what data holds of the v2 store.
type V2 struct {
	// Content is what users have put there, for people; empty is nothing.
	Content string
	// Keys says that the newest snapshot has keys, or that a client has set one since.
	Keys bool
	// Passwords says that the same pass over the WAL has found a v3 user's password in clear text.
	Passwords bool
	// Last is the index of the log's last entry in the form of the v2 store, etcd's
	// own before 3.6 included; 0: none is left. Snapshot is the newest snapshot's
	// index, and End the log's.
	Last, Snapshot, End uint64
}

// keptForOthers is more than what etcd keeps of its log in memory behind its
// newest entry, for members that lag.
const keptForOthers = 6000

// Elder says that etcd 3.7, which knows nothing of the v2 store's form, would
// panic over the log that it finds, or is sent as a new member; empty is no.
func (v V2) Elder() string {
	switch {
	case v.Last == 0:
	case v.Last > v.Snapshot:
		return fmt.Sprintf("the WAL has v2-format entries after its last snapshot (etcd wrote these itself before 3.6); the last is at index %d", v.Last)
	case v.End < v.Last+keptForOthers:
		return fmt.Sprintf("etcd still keeps v2-format entries for lagging members; the last is at index %d", v.Last)
	}
	return ""
}

// Read looks. An error says nothing.
func (r *V2Reader) Read() (v V2, err error) {
	defer failure.During(&err, "checking for v2 store content")
	end, err := r.wal.read()
	if err != nil {
		return v, err
	}
	newest, err := r.newestSnapshot(end)
	if err != nil {
		return v, err
	}
	v.Snapshot, v.End = newest.index, end.last().Index
	if n := len(end.v2.writes); n > 0 {
		v.Last = end.v2.writes[n-1].index
	}
	v.Keys, v.Passwords = newest.keys || end.v2.lastSet > newest.index, end.v2.passwords
	var found []string
	if newest.content {
		found = append(found, "there are keys, users or roles in the v2 store")
	}
	if w, ok := end.v2.after(newest.index); ok {
		found = append(found, fmt.Sprintf("the WAL has writes to the v2 store after its last snapshot: %s %s", w.method, w.path))
	}
	v.Content = strings.Join(found, "; ")
	return v, nil
}

// newestSnapshot is the one that etcd would load: the newest file that the log
// tells of and that is whole. One that goes away while it is
// looked at has a newer one before it.
func (r *V2Reader) newestSnapshot(end logEnd) (v2Snapshot, error) {
	valid := slices.DeleteFunc(slices.Clone(end.snapshots), func(s entryID) bool { return s.Index > end.commit })
	slices.SortFunc(valid, func(a, b entryID) int { return cmp.Compare(b.Index, a.Index) })
	for _, s := range valid {
		read, err := r.readSnapshot(filepath.Join(r.snaps, fmt.Sprintf("%016x-%016x.snap", s.Term, s.Index)))
		switch {
		case err == nil:
			return read, nil
		case errors.Is(err, fs.ErrPermission):
			return v2Snapshot{}, err
		case errors.Is(err, os.ErrNotExist), errors.Is(err, snap.ErrEmptySnapshot), errors.Is(err, snap.ErrCRCMismatch):
		default:
			return v2Snapshot{}, err
		}
	}
	return v2Snapshot{}, nil
}

// readSnapshot decodes a file only if it differs from the last one.
func (r *V2Reader) readSnapshot(path string) (s v2Snapshot, err error) {
	if s.file, err = os.Stat(path); err != nil {
		return s, err
	}
	if was := r.last.file; volume.Unchanged(was, s.file) && was.Name() == s.file.Name() {
		return r.last, nil
	}
	read, err := snap.Read(zap.NewNop(), path)
	if err != nil {
		return s, err
	}
	store := v2store.New("/0", "/1") // as etcd makes it: of itself, of its users
	if err := store.Recovery(read.GetData()); err != nil {
		return s, fmt.Errorf("reading the snapshot of the v2 store: %w", err)
	}
	clean, err := membership.IsMetaStoreOnly(store)
	if err != nil {
		return s, err
	}
	s.index, s.content = read.GetMetadata().GetIndex(), !clean
	if s.keys, err = hasV2Keys(read.GetData()); err == nil {
		r.last = s
	}
	return s, err
}

// v2Kept is how many writes to the v2 store are remembered: the newest. The
// newest tells whether there is one after a snapshot; the others are for the
// case that it is overwritten, as the tail of a log may be.
const v2Kept = 1024

// v2Log is what a log holds of writes to the v2 store.
type v2Log struct {
	wanted bool
	writes []v2Write // by index
	// lastSet is the index of the last request that sets a key. Reads and expiries may push it out of writes.
	lastSet   uint64
	passwords bool
}

type v2Write struct {
	index        uint64
	method, path string
}

// after is the last write of a user's after an index.
func (l v2Log) after(index uint64) (v2Write, bool) {
	for _, w := range slices.Backward(l.writes) {
		if w.index > index && !etcdsOwn(w.method, w.path) {
			return w, true
		}
	}
	return v2Write{}, false
}

// take notes an entry; one of a lower index than others has overwritten them.
func (l *v2Log) take(index uint64, kind raftpb.EntryType, data []byte) {
	if !l.wanted {
		return
	}
	for len(l.writes) > 0 && l.writes[len(l.writes)-1].index >= index {
		l.writes = l.writes[:len(l.writes)-1]
	}
	if kind != raftpb.EntryNormal || len(data) == 0 {
		return
	}
	l.passwords = l.passwords || hasPassword(data)
	method, path, is := v2Request(data)
	if !is {
		return
	}
	if (method == http.MethodPut || method == http.MethodPost) && strings.HasPrefix(path+"/", "/1/") {
		l.lastSet = index
	}
	if len(l.writes) == v2Kept {
		l.writes = slices.Delete(l.writes, 0, v2Kept/2)
	}
	l.writes = append(l.writes, v2Write{index, method, path})
}

var memberAttributes = regexp.MustCompile(`/0/members/[[:xdigit:]]{1,16}/attributes`)

// etcdsOwn are the two writes that etcd itself makes in the v2 form, and that
// etcd 3.6 takes.
func etcdsOwn(method, path string) bool {
	return method == http.MethodPut && (path == "/0/version" || memberAttributes.MatchString(path))
}

// v2Request reads a proposal: a write to the v2 store is the field 2 of an
// InternalRaftRequest, or in the oldest form the whole entry is one. Of a write
// field 2 is the method and field 3 the path.
func v2Request(data []byte) (method, path string, is bool) {
	second, third, ok := secondAndThird(data)
	if !ok || second == nil {
		return "", "", false
	}
	if method, path, ok := secondAndThird(second); ok {
		return string(method), string(path), true
	}
	return string(second), string(third), true
}

// secondAndThird returns these fields of a message; ok is false if it is no message.
func secondAndThird(message []byte) (second, third []byte, ok bool) {
	ok = skim.Fields(message, func(n protowire.Number, _ uint64, field []byte) {
		switch n {
		case 2:
			second = field
		case 3:
			third = field
		}
	})
	return second, third, ok
}
