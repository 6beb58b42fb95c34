package backup

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/metrics"
)

const (
	// silentPeer is a socket that nobody ever listens at.
	silentPeer = "unix://localhost:9"
	// walBatch is how many bytes of entries are saved at a time: a log is cut into
	// files only in between.
	walBatch = 4 << 20
	// appliedMetric tells the last entry applied, commitMetric how often the database
	// was committed.
	appliedMetric = "etcd_server_proposals_applied_total"
	commitMetric  = "etcd_disk_backend_commit_duration_seconds_count"
	// commitLooks is how often a commit is looked for: etcd commits ten times a
	// second what there is to commit.
	commitLooks = 25
	// replayRuns is how often an etcd may be stopped before its last commit.
	replayRuns = 4
)

// IndexOf is the last raft entry that is in the database of a stopped member.
func IndexOf(db string) (index uint64, err error) {
	err = viewDB(db, func(tx *bbolt.Tx) (err error) {
		index, err = consistentIndex(tx)
		return err
	})
	return index, err
}

// recordsEveryIndex is the first etcd that saves its consistent index for every entry.
var recordsEveryIndex = cluster.Version{Major: 3, Minor: 5}

// CompleteIndex gives the database of a snapshot by etcd 3.4 the index in its manifest. That
// etcd saves the index only when it writes a key: an empty database has none, and after a lease
// grant or an election it is behind what was applied.
func CompleteIndex(db string, b cluster.Backup) error {
	if v, err := cluster.ParseVersion(b.Etcd); err != nil || !v.Less(recordsEveryIndex) {
		return nil
	}
	index, err := IndexOf(db)
	if err != nil && !errors.Is(err, errNoIndex) || index >= b.Index {
		return err
	}
	return setIndex(db, b.Index, b.Term)
}

// Reapply has another etcd apply entries to a database, which the first of them
// follows. None may be of a kind that changes the members. The etcd runs alone,
// as one of two members whose other one never answers: so it applies what is
// committed and no more, elects nobody, and lets no lease run out. An error
// leaves the database unfit for anything. It works in a directory beside it, which
// is removed; a crash leaves that.
func Reapply(ctx context.Context, etcd []string, version, db string, entries []*raftpb.Entry) (err error) {
	scratch := db + ".replay"
	if err := os.RemoveAll(scratch); err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, os.RemoveAll(scratch))
	}()
	if err := os.Mkdir(scratch, 0o700); err != nil {
		return err
	}
	data := filepath.Join(scratch, "etcd")
	members := Target{DataDir: data, Name: "seed", PeerURL: peerURL, InitialCluster: "seed=" + peerURL + ",silent=" + silentPeer, Token: "replay"}
	if err := plant(members); err != nil {
		return fmt.Errorf("creating a data directory for the replay: %w", err)
	}
	if err := graft(db, members); err != nil {
		return fmt.Errorf("creating a data directory for the replay: %w", err)
	}
	tail, err := wordless(entries[len(entries)-1])
	if err != nil {
		return err
	}
	last, err := appendLog(datadir.ToWALDir(data), slices.Concat(entries, tail))
	if err != nil {
		return fmt.Errorf("writing the WAL for the replay: %w", err)
	}
	if err := applied(ctx, etcd, version, data, filepath.Join(scratch, "etcd.log"), last); err != nil {
		return err
	}
	end := entries[len(entries)-1]
	if err := setIndex(datadir.ToBackendFileName(data), end.GetIndex(), end.GetTerm()); err != nil {
		return err
	}
	return os.Rename(datadir.ToBackendFileName(data), db)
}

// appendLog writes entries behind a planted log, renumbered, and is the index of
// the last.
func appendLog(dir string, entries []*raftpb.Entry) (last uint64, err error) {
	lg := zap.NewNop()
	snapshots, err := wal.ValidSnapshotEntries(lg, dir)
	if err != nil {
		return 0, err
	}
	planted := snapshots[len(snapshots)-1]
	w, err := wal.Open(lg, dir, &walpb.Snapshot{Index: planted.Index, Term: planted.Term})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, w.Close()) }()
	w.SetUnsafeNoFsync() // a crash leaves a directory to throw away
	if _, _, _, err := w.ReadAll(); err != nil {
		return 0, err
	}
	last = planted.GetIndex() + uint64(len(entries))
	state := &raftpb.HardState{Term: new(entries[len(entries)-1].GetTerm()), Vote: new(uint64(0)), Commit: &last}
	var some []*raftpb.Entry
	size := 0
	for i, e := range entries {
		some = append(some, &raftpb.Entry{Term: e.Term, Index: new(planted.GetIndex() + 1 + uint64(i)), Type: e.Type, Data: e.Data})
		if size += len(e.Data); size < walBatch && i < len(entries)-1 {
			continue
		}
		if err := w.Save(state, some); err != nil {
			return 0, err
		}
		some, size = nil, 0
	}
	return last, nil
}

// setIndex says up to which entry a database is.
func setIndex(db string, index, term uint64) error {
	return updateDB(db, func(tx *bbolt.Tx) error {
		meta := tx.Bucket(schema.Meta.Name())
		return errors.Join(meta.Put(schema.MetaConsistentIndexKeyName, binary.BigEndian.AppendUint64(nil, index)),
			meta.Put(schema.MetaTermKeyName, binary.BigEndian.AppendUint64(nil, term)))
	})
}

// wordless are entries behind the last that write and leave nothing: an alarm of
// nobody is raised and ended. Without a write behind it, etcd may not commit that
// it has passed the last entry.
func wordless(last *raftpb.Entry) (tail []*raftpb.Entry, err error) {
	nobody := rand.Uint64()
	for _, do := range []pb.AlarmRequest_AlarmAction{pb.AlarmRequest_ACTIVATE, pb.AlarmRequest_DEACTIVATE} {
		data, err := proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: 1},
			Alarm: &pb.AlarmRequest{Action: do, MemberID: nobody, Alarm: pb.AlarmType_NOSPACE}})
		if err != nil {
			return nil, err
		}
		tail = append(tail, &raftpb.Entry{Term: last.Term, Index: new(last.GetIndex() + 1), Type: raftpb.EntryNormal.Enum(), Data: data})
	}
	return tail, nil
}

// applied runs etcd on a planted directory until its database holds an entry. One
// that has no leader does not close its database when it is told to end, and so
// what counts is what it has committed; a run goes on where the last one ended.
func applied(ctx context.Context, etcd []string, version, dataDir, logFile string, last uint64) (err error) {
	// The times are etcd's usual ones, for the least time of a lease hangs on them. Snapshots of its own would only cost time.
	flags := privateFlags(dataDir, "--listen-metrics-urls="+metricsURL, "--snapshot-count=1000000000", "--unsafe-no-fsync")
	for range replayRuns {
		err = privately(ctx, etcd, flags, logFile, func(p process, at string) error {
			return p.untilCommitted(ctx, overSocket(at, metricsURL), last)
		})
		if err != nil {
			return err
		}
		if err = holds(datadir.ToBackendFileName(dataDir), last); err == nil {
			return nil
		}
	}
	if v, _ := cluster.ParseVersion(version); v.Less(recordsEveryIndex) { // its index ends at the last key that it wrote
		return nil
	}
	return err
}

// untilCommitted waits until an entry is applied, and then for a commit, or as
// long as one takes.
func (p process) untilCommitted(ctx context.Context, client *http.Client, last uint64) error {
	var before int64
	err := p.until(ctx, "it had applied all entries", func() bool {
		applied, commits, err := readProgress(ctx, client)
		before = commits
		return err == nil && applied >= last
	})
	if err != nil {
		return err
	}
	looks := 0
	return p.until(ctx, "it had committed all entries to its database", func() bool {
		looks++
		_, commits, err := readProgress(ctx, client)
		return err == nil && commits > before || looks > commitLooks
	})
}

// readProgress returns the index that etcd has applied, and how often it has committed its database.
func readProgress(ctx context.Context, client *http.Client) (applied uint64, commits int64, err error) {
	resp, err := get(ctx, client, "/metrics")
	if err != nil {
		return 0, 0, err
	}
	defer resp.Body.Close()
	values, err := metrics.Values(resp.Body, appliedMetric, commitMetric)
	if err == nil && len(values) < 2 {
		err = fmt.Errorf("etcd does not report both %s and %s", appliedMetric, commitMetric)
	}
	return uint64(values[appliedMetric]), values[commitMetric], err
}
