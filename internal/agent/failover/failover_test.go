package failover

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// followers are the agents and peer ports of members 2 and 3. Member 1 leads term 5.
type followers struct {
	term uint64 // that they report
	mu   sync.Mutex
	got  []string
}

func (fs *followers) observation(t *testing.T) plan.Observation {
	o := plan.Observation{Etcd: cluster.Known(cluster.EtcdState{Healthy: true, ClusterID: 0xc, MemberID: 1, Leader: 1, Term: 5})}
	members := []cluster.Member{{ID: 1}}
	for _, id := range []cluster.MemberID{2, 3} {
		r := cluster.Report{Etcd: cluster.EtcdState{Running: true, Term: fs.term}, Disk: cluster.Disk{ClusterID: 0xc, MemberID: id, Term: 5, Index: 100 + uint64(id)}}
		mux := http.NewServeMux()
		mux.HandleFunc("GET /v1/report", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(r) })
		mux.HandleFunc("POST /raft", func(w http.ResponseWriter, req *http.Request) {
			var m raftpb.Message
			body, _ := io.ReadAll(req.Body)
			if err := proto.Unmarshal(body, &m); err != nil {
				t.Error(err)
			}
			fs.mu.Lock()
			defer fs.mu.Unlock()
			fs.got = append(fs.got, fmt.Sprint(m.GetType(), " from ", m.GetFrom(), " to ", m.GetTo(), " at ", id, " in term ", m.GetTerm()))
			w.WriteHeader(http.StatusNoContent)
		})
		srv := httptest.NewServer(mux)
		t.Cleanup(srv.Close)
		members = append(members, cluster.Member{ID: id, PeerURLs: []string{srv.URL}})
		o.Reports = append(o.Reports, cluster.Report{Agent: srv.URL, Disk: cluster.Disk{MemberID: id}})
	}
	o.Members = cluster.Known(members)
	return o
}

func sleeper(t *testing.T) *etcd.Process {
	p, err := etcd.Launch(t.TempDir(), etcd.Binary{Path: "sleep"}, []string{"600"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_ = p.Stop(ended)
	})
	return p
}

func TestFailover(t *testing.T) {
	type scene struct {
		*testing.T
		watch   func(plan.Observation, node.Process)
		leading plan.Observation
		proc    *etcd.Process
		end     context.CancelFunc
		node    *node.Node
	}
	signal := func(p *etcd.Process, s syscall.Signal) { _ = syscall.Kill(p.PID(), s) }
	for name, row := range map[string]struct {
		term uint64
		play func(scene)
		want []string
	}{
		"the leader crashes, and is observed again": {5, func(s scene) {
			s.watch(s.leading, s.proc)
			s.watch(plan.Observation{}, s.proc) // it died during this round
			signal(s.proc, syscall.SIGKILL)
			<-s.proc.Done()
			s.watch(s.leading, s.proc)
		}, []string{"MsgTimeoutNow from 1 to 3 at 3 in term 5"}},
		"a read-only command sees the crash": {5, func(s scene) {
			s.node.ReadOnly = true
			s.watch(s.leading, s.proc)
			signal(s.proc, syscall.SIGKILL)
		}, nil},
		"the term is over": {6, func(s scene) {
			s.watch(s.leading, s.proc)
			signal(s.proc, syscall.SIGKILL)
		}, nil},
		"a follower crashes": {5, func(s scene) {
			s.leading.Etcd = cluster.Known(cluster.EtcdState{Healthy: true, ClusterID: 0xc, MemberID: 1, Leader: 2, Term: 5})
			s.watch(s.leading, s.proc)
			signal(s.proc, syscall.SIGKILL)
		}, nil},
		"the agent stops the leader": {5, func(s scene) {
			s.watch(s.leading, s.proc)
			_ = s.proc.Stop(s.Context())
		}, nil},
		"the leader is frozen": {5, func(s scene) {
			s.watch(s.leading, s.proc)
			signal(s.proc, syscall.SIGSTOP)
			s.end()
		}, nil},
		"the next process crashes before it leads": {5, func(s scene) {
			s.watch(s.leading, s.proc)
			_ = s.proc.Stop(s.Context())
			next := sleeper(s.T)
			s.watch(plan.Observation{}, next)
			signal(next, syscall.SIGKILL)
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			fs, n := &followers{term: row.term}, node.New(node.Config{HTTP: http.DefaultClient})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			f := New(n, nil)
			f.limit = time.Minute
			row.play(scene{t, func(o plan.Observation, p node.Process) { f.Watch(ctx, o, p) }, fs.observation(t), sleeper(t), cancel, n})
			n.Work.Wait()
			fs.mu.Lock()
			defer fs.mu.Unlock()
			if !slices.Equal(fs.got, row.want) {
				t.Errorf("the followers got %q, want %q", fs.got, row.want)
			}
		})
	}
}
