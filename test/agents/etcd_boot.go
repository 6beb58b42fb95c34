package agents

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

const electionTicks = 10

var (
	noLog     = zap.NewNop()
	noRaftLog = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}
)

// boot starts the server from its data, or else as its flags say.
func (s *server) boot(flags map[string]string) (err error) {
	if s.db, err = openDatabase(s.dir); err != nil {
		return err
	}
	var initial []raft.Peer
	if wal.Exist(datadir.ToWALDir(s.dir)) {
		err = s.resume()
	} else {
		initial, err = s.firstStart(flags)
	}
	if err != nil {
		return err
	}
	s.wal.SetUnsafeNoFsync()
	s.raft, err = raft.NewRawNode(&raft.Config{ID: uint64(s.id), ElectionTick: electionTicks, HeartbeatTick: 1, Storage: raftStorage{s.log, s},
		Applied: s.db.applied, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 512, CheckQuorum: true, PreVote: true, Logger: noRaftLog})
	if err == nil && initial != nil {
		err = s.raft.Bootstrap(initial)
	}
	return err
}

// raftStorage gives Raft the membership and the snapshot of the database as it is now.
type raftStorage struct {
	*raft.MemoryStorage
	*server
}

func (r raftStorage) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	state, _, err := r.MemoryStorage.InitialState()
	return state, r.db.confState(), err
}

func (r raftStorage) Snapshot() (*raftpb.Snapshot, error) {
	at := &raftpb.SnapshotMetadata{Index: new(r.db.applied), Term: new(r.db.term), ConfState: r.db.confState()}
	return &raftpb.Snapshot{Metadata: at, Data: r.db.image()}, nil
}

// savedLog is the content of a WAL, from its last snapshot on.
type savedLog struct {
	owner    pb.Metadata
	snapshot *walpb.Snapshot
	state    *raftpb.HardState
	entries  []*raftpb.Entry
}

func openWAL(dataDir string) (*wal.WAL, *savedLog, error) {
	dir := datadir.ToWALDir(dataDir)
	snapshots, err := wal.ValidSnapshotEntries(noLog, dir)
	if err != nil {
		return nil, nil, err
	}
	saved := &savedLog{snapshot: snapshots[len(snapshots)-1]}
	w, err := wal.Open(noLog, dir, saved.snapshot)
	if err != nil {
		return nil, nil, err
	}
	var owner []byte
	if owner, saved.state, saved.entries, err = w.ReadAll(); err != nil {
		return nil, nil, errors.Join(err, w.Close())
	}
	return w, saved, proto.Unmarshal(owner, &saved.owner)
}

func (s *server) resume() error {
	w, saved, err := openWAL(s.dir)
	if err != nil {
		return err
	}
	s.wal, s.id, s.cluster = w, types.ID(saved.owner.GetNodeID()), types.ID(saved.owner.GetClusterID())
	if at := saved.snapshot; at.GetIndex() > 0 {
		check(s.log.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: at.Index, Term: at.Term, ConfState: at.ConfState}}))
	}
	state := &raftpb.HardState{Term: new(saved.state.GetTerm()), Vote: new(saved.state.GetVote()), Commit: new(max(saved.state.GetCommit(), s.db.applied))}
	return errors.Join(s.log.SetHardState(state), s.log.Append(saved.entries))
}

// firstStart creates the WAL. It returns the initial members of a new cluster, or nil for a joining member.
func (s *server) firstStart(flags map[string]string) (initial []raft.Peer, err error) {
	urls, err := types.NewURLsMap(flags["initial-cluster"])
	if err != nil || urls[s.m.name] == nil {
		return nil, fmt.Errorf("couldn't find local name %q in the initial cluster configuration", s.m.name)
	}
	named, err := membership.NewClusterFromURLsMap(noLog, flags["initial-cluster-token"], urls)
	if err != nil {
		return nil, err
	}
	var asked *server // the first of the others that answers
	for _, m := range named.Members() {
		if other := s.w.serverAt(s.m, m.PeerURLs[0]); asked == nil && other != s {
			asked = other
		}
		initial = append(initial, raft.Peer{ID: uint64(m.ID), Context: must(json.Marshal(m))})
	}
	if flags["initial-cluster-state"] == "existing" {
		initial, err = nil, s.join(named.Members(), asked)
	} else {
		s.id, s.cluster = named.MemberByName(s.m.name).ID, named.ID()
		if asked != nil && slices.ContainsFunc(asked.members(), func(m *membership.Member) bool { return m.ID == s.id && len(m.ClientURLs) > 0 }) {
			err = fmt.Errorf("member %s has already been bootstrapped", s.id)
		}
	}
	if err == nil {
		s.wal, err = wal.Create(noLog, datadir.ToWALDir(s.dir), must(proto.Marshal(&pb.Metadata{NodeID: new(uint64(s.id)), ClusterID: new(uint64(s.cluster))})))
	}
	return initial, err
}

// join takes the member's ID from another member's list, by its URL alone.
func (s *server) join(named []*membership.Member, asked *server) error {
	if asked == nil {
		return errors.New("cannot fetch cluster info from peer urls")
	}
	for _, m := range asked.members() {
		if !slices.ContainsFunc(named, func(n *membership.Member) bool { return slices.Equal(n.PeerURLs, m.PeerURLs) }) {
			return fmt.Errorf("error validating peerURLs: no match found for existing member %s", m.ID)
		}
		if m.PeerURLs[0] == s.m.peerURL() {
			s.id = m.ID
		}
		s.joined, s.remotes[m.ID] = append(s.joined, m.Clone()), m.PeerURLs[0]
	}
	if s.cluster = asked.cluster; len(s.joined) != len(named) {
		return errors.New("error validating peerURLs: member count is unequal")
	}
	return nil
}
