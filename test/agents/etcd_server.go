package agents

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/membershippb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

const (
	etcdVersion    = "3.7.5"
	clusterVersion = "3.7.0"

	heartbeat      = 100 * time.Millisecond
	requestTimeout = 7 * time.Second // etcd's, with the default election timeout
)

// server is one process of the model etcd: etcd's own Raft and WAL libraries around a small state
// machine. The world's lock guards it, and only methods with a context take that lock themselves.
type server struct {
	w       *world
	m       *machine
	pid     int
	dir     string // on the disk that was mounted at its start
	started time.Time
	life    *life

	id, cluster types.ID
	db          *database
	wal         *wal.WAL
	log         *raft.MemoryStorage
	raft        *raft.RawNode     // nil until it has booted
	unsaved     *raftpb.HardState // only its commit index has changed, which etcd does not sync
	leader      types.ID
	joined      []*membership.Member // the list at its first start, until it has applied its own entry
	remotes     map[types.ID]string  // peer URLs that the member list may lack
	connected   map[types.ID]time.Time
	rejections  int // since the last tick

	publishing uint64 // the request that announces its name
	publishAt  time.Time
	serves     bool // that request was applied, so the client port answers

	waiting map[uint64]*outcome // by request; nil until it is applied
	reads   map[string]uint64   // the index that each linearizable read needs; 0 until the quorum has answered
	changed chan struct{}       // closed after each step of Raft

	loading, syncing bool // it waits for its disk
	loadsFor         time.Duration
	readTime         time.Duration // as the machine's, but it ends with this process
	missedTick       bool
	loggedIn         map[*grpc.ClientConn]bool

	paused, stopping bool
	done             chan struct{}
	exit, lastError  string
}

// runs reports that the server has booted, and takes part in its cluster.
func (s *server) runs() bool {
	return s != nil && s.raft != nil && !s.loading && s.exit == "" && !s.paused && !s.m.frozen
}

func (s *server) members() []*membership.Member {
	if s.db.members[s.id] == nil && s.joined != nil {
		return s.joined
	}
	return s.db.list()
}

func (s *server) isLearner() bool {
	return slices.ContainsFunc(s.members(), func(m *membership.Member) bool { return m.ID == s.id && m.IsLearner })
}

// peer returns the server of that member if this one reaches it.
func (s *server) peer(id types.ID) *server {
	url := s.remotes[id]
	if m := s.db.members[id]; m != nil {
		url = m.PeerURLs[0]
	}
	if other := s.w.serverAt(s.m, url); other != nil && other.cluster == s.cluster && other.id == id {
		return other
	}
	return nil
}

// tick is one heartbeat interval.
func (s *server) tick() {
	s.rejections = 0
	check(s.db.commit())
	for _, m := range s.members() {
		switch other := s.peer(m.ID); {
		case other == nil:
			delete(s.connected, m.ID)
		case other.db.removed[s.id]:
			s.end("exit status 0", "the member has been permanently removed from the cluster")
			return
		case s.connected[m.ID].IsZero():
			s.connected[m.ID] = time.Now()
		}
	}
	s.step(func() {
		if s.missedTick = s.syncing; !s.syncing {
			s.raft.Tick()
		}
		if !s.serves && s.leader != 0 && time.Now().After(s.publishAt) {
			s.publish()
		}
	})
}

func (s *server) publish() {
	s.publishing, s.publishAt = cmp.Or(s.publishing, s.w.nextID()), time.Now().Add(time.Second)
	attributes := &membershippb.Attributes{Name: s.m.name, ClientUrls: []string{s.m.clientURL()}}
	_ = s.raft.Propose(must(proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: s.publishing}, // a later tick tries again
		ClusterMemberAttrSet: &membershippb.ClusterMemberAttrSetRequest{Member_ID: uint64(s.id), MemberAttributes: attributes}})))
}

// step gives Raft an input and handles the results. A panic of Raft's ends the server, as it ends etcd.
func (s *server) step(input func()) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case string:
			s.end("exit status 2", "panic: "+p)
		default:
			panic(p)
		}
	}()
	for input(); s.exit == "" && !s.syncing && s.raft.HasReady(); {
		s.handle(s.raft.Ready())
	}
	s.wake()
}

func (s *server) wake() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

func (s *server) handle(r raft.Ready) {
	if r.SoftState != nil {
		if s.leader = types.ID(r.Lead); r.RaftState == raft.StateLeader {
			s.w.note(s.m, "etcd leads in term %d", s.raft.BasicStatus().GetTerm())
			s.life.elections = append(s.life.elections, election{s.raft.BasicStatus().GetTerm(), time.Now()})
		}
	}
	s.save(r)
	slow := r.MustSync && s.m.syncTime > 0
	if !slow || s.leader == s.id { // a leader sends while it syncs
		s.sendAll(r.Messages)
		r.Messages = nil
	}
	for _, read := range r.ReadStates {
		if _, wanted := s.reads[string(read.RequestCtx)]; wanted {
			s.reads[string(read.RequestCtx)] = read.Index
		}
	}
	for _, e := range r.CommittedEntries {
		o := s.db.apply(e)
		if _, wanted := s.waiting[o.request]; wanted {
			s.waiting[o.request] = &o
		}
		if s.serves = s.serves || o.request != 0 && o.request == s.publishing; o.change != nil {
			s.raft.ApplyConfChange(o.change)
		}
	}
	if slow {
		s.awaitSync(r)
	} else {
		s.finish(r)
	}
}

// finish is what follows the fsync.
func (s *server) finish(r raft.Ready) {
	s.sendAll(r.Messages)
	if s.raft.Advance(r); s.db.removed[s.id] {
		s.end("exit status 0", "the member has been permanently removed from the cluster")
	}
}

func (s *server) save(r raft.Ready) {
	installs := !raft.IsEmptySnap(r.Snapshot)
	if installs {
		at := r.Snapshot.Metadata
		check(s.db.file.Close())
		check(os.WriteFile(datadir.ToBackendFileName(s.dir), r.Snapshot.Data, 0o600))
		s.db = must(openDatabase(s.dir))
		check(s.wal.SaveSnapshot(&walpb.Snapshot{Index: at.Index, Term: at.Term, ConfState: at.ConfState}))
		check(s.log.ApplySnapshot(&raftpb.Snapshot{Metadata: at}))
	}
	if !raft.IsEmptyHardState(r.HardState) {
		s.unsaved = r.HardState
	}
	if r.MustSync || installs {
		s.flush(r.Entries)
	}
	check(s.log.Append(r.Entries))
}

func (s *server) flush(entries []*raftpb.Entry) {
	check(s.wal.Save(cmp.Or(s.unsaved, &raftpb.HardState{}), entries))
	check(s.wal.Sync())
	s.unsaved = nil
}

// maxRejections is how many appends a follower rejects in one heartbeat interval. It drops the rest,
// because it and a leader with another history would otherwise answer each other without end.
const maxRejections = 3

func (s *server) sendAll(messages []*raftpb.Message) {
	for _, m := range messages {
		s.send(m)
	}
}

// send puts a message on the wire.
func (s *server) send(m *raftpb.Message) {
	if m.GetType() == raftpb.MsgAppResp && m.GetReject() {
		if s.rejections++; s.rejections > maxRejections {
			return
		}
	}
	to := s.peer(types.ID(m.GetTo()))
	s.w.onWire(func() {
		arrives := to.runs() && s.w.linked(s.m, to.m) && !to.db.removed[s.id] && (len(m.Entries) == 0 || m.GetType() != raftpb.MsgApp || passesLarge(s.m, to.m))
		if arrives {
			to.remotes[s.id] = s.m.peerURL()
			to.step(func() { _ = to.raft.Step(m) }) // Raft refuses responses from strangers
		}
		switch {
		case s.exit != "":
		case m.GetType() == raftpb.MsgSnap && arrives:
			s.raft.ReportSnapshot(m.GetTo(), raft.SnapshotFinish)
		case m.GetType() == raftpb.MsgSnap:
			s.raft.ReportSnapshot(m.GetTo(), raft.SnapshotFailure)
		case !arrives:
			s.raft.ReportUnreachable(m.GetTo())
		}
	})
}

// yield offers leadership to another voter, as etcd does when it gets SIGTERM.
func (s *server) yield() {
	for _, id := range slices.Sorted(maps.Keys(s.connected)) {
		if m := s.db.members[id]; s.runs() && s.leader == s.id && id != s.id && m != nil && !m.IsLearner {
			s.step(func() { s.raft.TransferLeader(uint64(id)) })
			return
		}
	}
}

// terminate ends the server after it has saved everything.
func (s *server) terminate() {
	if s.runs() {
		s.flush(nil)
		check(s.db.commit())
	}
	s.end("signal: terminated", "")
}

// end ends the process. What it has not saved is lost.
func (s *server) end(exit, lastError string) {
	if s.exit != "" {
		return
	}
	s.exit, s.lastError = exit, lastError
	s.w.note(s.m, "etcd ends: %s", fmt.Sprint(exit, " ", lastError))
	if s.wal != nil {
		check(s.wal.Close())
	}
	if s.db != nil {
		check(s.db.file.Close())
	}
	if s.m.etcd == s {
		s.m.etcd = nil
	}
	close(s.done)
	s.wake()
}

// hasQuorum reports that the server follows a leader that reaches a majority, without the
// servers that are stopping.
func (s *server) hasQuorum() bool {
	if !s.runs() || s.stopping || s.leader == 0 {
		return false
	}
	leader := s.peer(s.leader)
	return leader != nil && leader.leader == leader.id && leader.reachesMajority(nil)
}

// reachesMajority counts the voters that it reaches, that can follow it and that are not stopping, except one.
func (s *server) reachesMajority(except *server) bool {
	voters, reached := s.db.voters(), 0
	for _, m := range voters {
		if other := s.peer(m.ID); other != nil && other != except && !other.stopping && !other.contradicts(s) {
			reached++
		}
	}
	return reached > len(voters)/2
}

// contradicts reports that this server has committed an entry where the leader has another. Raft
// never replaces a committed entry, so it accepts no entry from that leader.
func (s *server) contradicts(leader *server) bool {
	index := min(s.raft.BasicStatus().GetCommit(), must(leader.log.LastIndex()))
	ours, err := s.log.Term(index)
	theirs, errLeader := leader.log.Term(index)
	return err == nil && errLeader == nil && ours != theirs
}
