//go:build integration && long

package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/store"
)

const (
	segmentsAnHour = 7200
	putsASegment   = 50
)

// generatedLog is a store with one real snapshot, and a log that overwrites its keys 100 times a second.
type generatedLog struct {
	dir    string
	base   cluster.Backup
	end    cluster.LogEnd
	mib    int
	random *rand.ChaCha8
}

func newGeneratedLog(b *testing.B, r *rig, mib int) *generatedLog {
	from, err := store.Open(b.Context(), "file://"+filepath.Join(r.dir, "store"), "test")
	must(b, err)
	all, _, err := backup.List(b.Context(), from)
	must(b, err)
	g := &generatedLog{dir: filepath.Join(r.dir, "generated"), base: all[0], mib: mib, random: rand.NewChaCha8([32]byte{})}
	for _, key := range []string{g.base.Key, g.base.Object} {
		must(b, os.MkdirAll(filepath.Dir(filepath.Join(g.dir, "test", key)), 0o700))
		must(b, os.Link(filepath.Join(r.dir, "store", "test", key), filepath.Join(g.dir, "test", key)))
	}
	g.end = chain.Base(g.base, 1, strings.Repeat("0", 64))
	must(b, os.MkdirAll(filepath.Dir(filepath.Join(g.dir, "test", chain.Key(1, 1, 1))), 0o700))
	return g
}

func (g *generatedLog) growTo(b *testing.B, hours uint64) {
	codec := chain.NewCodec(nil)
	for g.end.Number < hours*segmentsAnHour {
		s := chain.Segment{Header: chain.Header{Cluster: "test", Epoch: 1, Chain: 1, Number: g.end.Number + 1, Previous: g.end.SHA256, Etcd: g.base.Etcd, By: "a",
			From: g.end.At, To: g.end.At.Add(time.Second / 2), FirstRevision: g.end.Revision, LastRevision: g.end.Revision + putsASegment}}
		if s.Number == 1 {
			s.Base = g.base.Key
		}
		for i := range uint64(putsASegment) {
			index := g.end.Index + 1 + i
			key := fmt.Appendf(nil, "fill/%02d/%08d", index%8, g.random.Uint64()%uint64(g.mib<<7))
			data, err := proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: index}, Put: &pb.PutRequest{Key: key, Value: []byte(value(g.random))}})
			must(b, err)
			s.Entries = append(s.Entries, &raftpb.Entry{Term: &g.base.Term, Index: &index, Type: raftpb.EntryNormal.Enum(), Data: data})
		}
		object, end, err := codec.Encode(s)
		must(b, err)
		g.end = end
		must(b, os.WriteFile(filepath.Join(g.dir, "test", s.Key()), object, 0o600))
	}
}

// run returns a command's seconds, and its peak resident memory in MB.
func (g *generatedLog) run(b *testing.B, args ...string) (seconds, mb float64) {
	// A child's peak includes that of the process that started it, so a shell starts it.
	cmd := exec.CommandContext(b.Context(), "sh", append([]string{"-c", `"$@" >/dev/null & pid=$!
		while peak=$(grep -s VmHWM /proc/$pid/status); do last=$peak; sleep 0.05; done; echo $last; wait $pid`, "sh", program},
		append(args, "--store", "file://"+g.dir, "--cluster", "test")...)...)
	cmd.Stderr = os.Stderr
	syscall.Sync()
	began := time.Now()
	out, err := cmd.Output()
	must(b, err)
	_, err = fmt.Sscanf(string(out), "VmHWM: %f kB", &mb)
	must(b, err)
	return time.Since(began).Seconds(), mb * 1024 / 1e6
}

// BenchmarkData reads the log of one key in a large cluster, and puts 10,000 keys back.
func BenchmarkData(b *testing.B) {
	mib := setting(b, "QUORATE_BENCH_MIB", 1024)
	r, a := largeAlone(b, mib)
	must(b, r.patiently(b.Context(), "backup", "create", a.agentFlag()))
	g := newGeneratedLog(b, r, mib)

	const prefix = "fill/03/0000"
	_, err := r.client("a").Delete(b.Context(), prefix, clientv3.WithPrefix())
	must(b, err)
	agent, began := control.NewClient(a.url(2378), http.DefaultClient), time.Now()
	preview, err := agent.PreviewPrefix(b.Context(), control.PrefixQuery{At: fmt.Sprint(g.base.Revision), Prefix: []byte(prefix)})
	must(b, err)
	previewed := time.Now()
	done, err := agent.RewindPrefix(b.Context(), control.PrefixRequest{ID: preview.ID})
	if must(b, err); done.Created != int64(min(10_000, mib<<7)) {
		b.Fatalf("put back %+v", done)
	}
	took := time.Since(previewed).Seconds()
	row(b, fmt.Sprintf("s to put %d keys back, after a preview of %.1f s", done.Created, previewed.Sub(began).Seconds()), "%.1f", took, 0, took/5, "<= 5 s")
	stopAll(a)

	g.growTo(b, 1)
	restored := filepath.Join(r.dir, "restored")
	restore, _ := g.run(b, "restore", "--to", restored)
	must(b, os.RemoveAll(restored))
	log, memory := g.run(b, "data", "log", "--key", "fill/00/00000001")
	row(b, "s for the log of one key with an hour of log, against a restore", "%.1f", log, restore, log/restore, "<= 2")
	row(b, "MB for that", "%.0f", memory, 0, memory/200, "<= 200 MB")
	g.growTo(b, 10)
	_, longer := g.run(b, "data", "log", "--key", "fill/00/00000001")
	row(b, "MB with ten hours of log, against one", "%.0f", longer, memory, longer/memory, "about 1")
}
