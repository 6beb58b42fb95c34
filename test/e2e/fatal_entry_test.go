//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/tier"
)

// sendFatal sends a transaction that etcd commits and cannot apply. The key c must exist.
func sendFatal(ctx context.Context, c *clientv3.Client) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	keep := clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("c", "", clientv3.WithIgnoreValue())}, nil)
	_, err := c.Txn(ctx).Then(clientv3.OpDelete("b", clientv3.WithFromKey()), keep).Commit()
	return err
}

func TestFatalRequestIsRefused(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	hosts, names := r.backedUp(1)
	client := r.client(names...)
	r.put(client, "c", "x")
	if err := sendFatal(t.Context(), client); !errors.Is(err, rpctypes.ErrDuplicateKey) {
		t.Errorf("over gRPC: %v", err)
	}
	answer, err := http.Post(hosts[0].url(2379)+"/v3/kv/txn", "application/json", strings.NewReader(
		`{"success":[{"request_delete_range":{"key":"Yg==","range_end":"AA=="}},{"request_put":{"key":"Yw==","ignore_lease":true}}]}`))
	must(t, err)
	defer answer.Body.Close()
	if said, _ := io.ReadAll(answer.Body); !strings.Contains(string(said), "duplicate key") {
		t.Errorf("over HTTP: %s", said)
	}
	r.wantValue(client, "c", "x")
}

// crashedBy returns a cluster of an external etcd whose members have all crashed on one entry.
func crashedBy(t *testing.T, version string, size int) (*rig, []*host, []string) {
	r := newRig(t, "--etcd", etcdbin.Etcd(t, version))
	hosts, names := r.backedUp(size)
	client := r.client(names...)
	r.put(client, "c", "x")
	if err := sendFatal(t.Context(), client); err == nil {
		t.Fatal("etcd has survived the request")
	}
	return r, hosts, names
}

// followsRemedy runs the command that status names for a fatal entry, and returns its output.
func (r *rig) followsRemedy(h *host, wanted string) string {
	r.t.Helper()
	var s control.Status
	r.eventually(90*time.Second, "status names a fatal entry", func() (err error) {
		if s, err = h.status(); err == nil && (s.Code != "fatal_entry" || !strings.HasSuffix(s.Fatal.Remedy, wanted)) {
			err = fmt.Errorf("it says %s: %s", s.Code, s.Reason)
		}
		return err
	})
	if _, errOut, code := r.quorate("recover", h.agentFlag(), "--before-entry", fmt.Sprint(s.Fatal.Index-1), "--yes"); code == 0 || !strings.Contains(errOut, "etcd crashes on entry") {
		r.t.Errorf("with another index: exit code %d: %s", code, errOut)
	}
	command := strings.Fields(s.Fatal.Command())
	return r.does(append(command[1:], h.agentFlag(), "--yes")...)
}

func (r *rig) wantStateBeforeFatal(names ...string) {
	r.t.Helper()
	r.voters(90*time.Second, names...)
	client := r.client(names...)
	r.wantValue(client, "c", "x")
	r.wantMany(client, "a/", 10)
}

func TestFatalEntry(t *testing.T) {
	t.Parallel()
	for _, version := range tier.Pick([]string{etcdbin.V36}, []string{etcdbin.V34, etcdbin.V35, etcdbin.V36, etcdbin.V37}) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			r, hosts, names := crashedBy(t, version, 3)
			var finder, other *host
			r.eventually(90*time.Second, "a member finds the entry", func() error {
				for i, h := range hosts {
					if report, _ := h.report(); report.Fatal.Index > 0 {
						finder, other = h, hosts[(i+1)%3]
						return nil
					}
				}
				return errors.New("none has")
			})
			other.crash()
			if out := r.followsRemedy(finder, "--lost "+other.name); !strings.Contains(out, "which is a transaction, and 0 writes after it") {
				t.Errorf("the preview:\n%s", out)
			}
			r.eventually(60*time.Second, "the next epoch has begun", finder.ready)
			other.start()
			r.wantStateBeforeFatal(names...)
			for _, h := range hosts {
				if kept, _ := filepath.Glob(filepath.Join(h.dataDir(), "aside", "epoch-1*", "member", "wal")); len(kept) != 1 {
					t.Errorf("%s has kept %v", h.name, kept)
				}
			}
			if s, err := finder.status(); err != nil || len(s.Losses) > 0 {
				t.Errorf("losses: %v %v", s.Losses, err)
			}
		})
	}
}

// fatalAndAPut returns the fatal transaction and a put as the entries after one.
func fatalAndAPut(t testing.TB, term, index uint64) (entries []*raftpb.Entry) {
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte("b"), RangeEnd: []byte{0}}}},
		{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("c"), IgnoreValue: true}}}}}
	for _, request := range []*pb.InternalRaftRequest{{Txn: txn}, {Put: &pb.PutRequest{Key: []byte("c"), Value: []byte("later")}}} {
		index++
		request.Header = &pb.RequestHeader{ID: index}
		data, err := proto.Marshal(request)
		must(t, err)
		entries = append(entries, &raftpb.Entry{Term: &term, Index: new(index), Type: raftpb.EntryNormal.Enum(), Data: data})
	}
	return entries
}

// Every disk is lost, and the stored log ends with the entry and one more.
func TestFatalEntryInTheStore(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	hosts, names := r.backedUp(1)
	r.put(r.client(names...), "c", "x")
	r.awaitShipped(r.client(names...))
	wipeAll(hosts...)
	all := segments(t, r.object(""))
	codec := chain.NewCodec(nil)
	object, err := os.ReadFile(all[len(all)-1])
	must(t, err)
	h, end, err := codec.DecodeHeader(object)
	must(t, err)
	h.Number, h.Previous, h.Base, h.FirstRevision, h.Check, h.Ceiling = h.Number+1, end.SHA256, "", h.LastRevision, nil, chain.Bound{}
	object, _, err = codec.Encode(chain.Segment{Header: h, Entries: fatalAndAPut(t, end.Term, end.Index)})
	must(t, errors.Join(err, os.WriteFile(r.object(h.Key()), object, 0o600)))

	startAll(hosts...)
	if out := r.followsRemedy(hosts[0], fmt.Sprint(end.Index+1)); !strings.Contains(out, "and 1 write after it") {
		t.Errorf("the preview:\n%s", out)
	}
	r.wantStateBeforeFatal(names...)
	r.backup(hosts[0])
	if out := r.does(append([]string{"data", "log"}, r.storeFlags(nil)...)...); !strings.Contains(out, "etcd cannot apply the next entry") {
		t.Errorf("the log across the entry:\n%s", out)
	}
}

// The survivor has never applied the entry. Its restore is the first to crash.
func TestFatalEntryInASurvivorsLog(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	hosts, names := r.backedUp(3)
	r.put(r.client("a"), "c", "x")
	r.awaitShipped(r.client("a"))
	hosts[0].crash()
	wipeAll(hosts[1:]...)
	index := hosts[0].appendFatal()
	startAll(hosts...)
	r.followsRemedy(hosts[0], fmt.Sprint(index))
	r.wantStateBeforeFatal(names...)
}

// A client has sent the request twice to members that then were declared lost. No agent has seen them crash.
func TestFatalEntriesAmongLostWrites(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	hosts, names := r.backedUp(3)
	a, b, c := hosts[0], hosts[1], hosts[2]
	r.put(r.client("a"), "c", "x")
	r.awaitShipped(r.client("a"))
	a.crash()
	c.crash()
	b.wipe()
	a.appendFatal()
	a.appendFatal()
	startAll(b, c)
	r.recoversWithout(c, "a,b")
	a.start()
	r.voters(60*time.Second, names...)
	at := r.salvaged(c, 1)
	out := r.does(append([]string{"data", "log", "--to", at}, r.storeFlags(nil)...)...)
	if strings.Count(out, "c  (may never have been acknowledged)") != 2 {
		t.Errorf("the log:\n%s", out)
	}
	r.does("rewind", c.agentFlag(), "--prefix", "c", "--at", at, "--yes")
	r.wantValue(r.client(names...), "c", "later")
	if out := r.does(append([]string{"backup", "verify", "--all"}, r.storeFlags(nil)...)...); !strings.Contains(out, "good  abandoned/") {
		t.Errorf("verify:\n%s", out)
	}
}

// appendFatal adds fatalAndAPut to a stopped member's WAL, uncommitted. It returns the fatal entry's index.
func (h *host) appendFatal() uint64 {
	t := h.r.t
	w, err := wal.Open(zap.NewNop(), filepath.Join(h.dataDir(), "etcd", "member", "wal"), &walpb.Snapshot{})
	must(t, err)
	_, state, entries, err := w.ReadAll()
	must(t, err)
	last := entries[len(entries)-1]
	must(t, errors.Join(w.Save(state, fatalAndAPut(t, last.GetTerm(), last.GetIndex())), w.Close()))
	return last.GetIndex() + 1
}
