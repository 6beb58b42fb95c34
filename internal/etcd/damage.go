package etcd

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/cluster"
)

// badData marks an error that the contents of the data directory cause.
type badData struct{ error }

func (e badData) Unwrap() error { return e.error }

// blameData marks err as badData, unless the operating system or another process caused it.
func blameData(err error) error {
	if err == nil || errors.As(err, new(syscall.Errno)) || errors.Is(err, errMoved) || errors.Is(err, errCreating) || errors.Is(err, bolterrors.ErrTimeout) {
		return err
	}
	return badData{err}
}

// evidence returns the text of a badData error, and "" for any other.
func evidence(err error) string {
	if !errors.As(err, new(badData)) {
		return ""
	}
	return oneLine(err.Error())
}

// Commit returns the WAL's commit index as of the last Read.
func (r *DiskReader) Commit() uint64 { return r.wal.at.end.commit }

// Examine adds to the last Read what only a stopped etcd's files show: the member list,
// and damage that takes no time to find.
func (r *DiskReader) Examine(d *cluster.Disk) {
	if d.Damage = evidence(r.err); d.State != cluster.DiskData {
		return
	}
	var applied uint64
	_ = inDatabase(datadir.ToBackendFileName(r.etcdDir), func(tx *bolt.Tx) error { // a bad database is for CheckDatabase
		meta, list := tx.Bucket([]byte("meta")), tx.Bucket([]byte("members"))
		if meta == nil || list == nil {
			return nil
		}
		if index := meta.Get([]byte("consistent_index")); len(index) == 8 {
			applied = binary.BigEndian.Uint64(index)
		}
		d.Members = decodeMembers(list)
		return nil
	})
	own, _ := cluster.ByID(d.Members, d.MemberID)
	d.PeerURLs = own.PeerURLs
	// etcd would start, and skip every new entry up to that index. A follower may also apply an
	// entry just before a power cut keeps it from the WAL, but then the WAL ends cleanly.
	if applied > d.Index && (len(d.Members) == 1 || !r.EndsCleanly()) {
		d.Damage = fmt.Sprintf("the WAL breaks off at index %d, but the database has applied %d", d.Index, applied)
	}
}

// EndsCleanly reports that only zeros follow the last good record of the WAL.
func (r *DiskReader) EndsCleanly() bool {
	f, err := os.Open(filepath.Join(r.wal.dir, r.wal.at.segment))
	if err != nil {
		return false
	}
	defer f.Close()
	return !r.wal.at.end.torn && tornAt(f, r.wal.at.offset)
}

// Rewind makes the next Read start at the beginning of the WAL, to find damage in records that
// were good when they were first read.
func (r *DiskReader) Rewind() { r.wal.at = walCursor{} }

// CheckDatabase reads every used page of a stopped etcd's database. It returns the damage that
// it finds, or "".
func CheckDatabase(etcdDir string) string {
	err := inDatabase(datadir.ToBackendFileName(etcdDir), func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			var previous []byte
			return b.ForEach(func(k, v []byte) error {
				if bytes.Compare(previous, k) >= 0 {
					return fmt.Errorf("the keys of bucket %q are out of order", name)
				}
				if previous = k; string(name) == "key" {
					return proto.Unmarshal(v, new(mvccpb.KeyValue))
				}
				return nil
			})
		})
	})
	if err == nil {
		return ""
	}
	return evidence(blameData(fmt.Errorf("reading the database: %w", err)))
}

// These match etcd's last error. The causes in environmentFault can make etcd fail with one of
// the messages in dataFault, too.
var (
	dataFault = regexp.MustCompile(`raft log corrupted|state\.commit \d+ is out of range|applied\(\d+\) is out of range|` +
		`wal(pb)?: (crc mismatch|file not found|snapshot not found|snapshot mismatch|slice bounds|conflicting metadata)|` +
		`failed to find database snapshot file|failed to recover v3 backend from snapshot|snap: (crc mismatch|empty snapshot)|` +
		`freepages: failed to get all reachable pages|invalid freelist page|page \d+ already freed|failed to unmarshal (mvccpb|lease)|unexpected smaller revision`)
	environmentFault = regexp.MustCompile(`no space left|quota exceeded|permission denied|not permitted|read-only file system|cannot allocate|out of memory|too many open files|input/output error`)
)

// BlamesData reports whether etcd's last error is evidence of bad data.
func BlamesData(lastError string) bool {
	return dataFault.MatchString(lastError) && !environmentFault.MatchString(lastError)
}

// BlamesMachine reports whether etcd's output names a lack of resources or permissions.
func BlamesMachine(output string) bool { return environmentFault.MatchString(output) }

// Signature changes whenever one of etcd's data files does.
func Signature(etcdDir string) string {
	var s strings.Builder
	for _, dir := range []string{datadir.ToWALDir(etcdDir), filepath.Dir(datadir.ToBackendFileName(etcdDir))} {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			if info, err := e.Info(); err == nil {
				fmt.Fprintln(&s, e.Name(), info.Size(), info.ModTime().UnixNano())
			}
		}
	}
	return s.String()
}
