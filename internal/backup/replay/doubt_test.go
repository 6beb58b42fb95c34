//go:build integration

package replay

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/crypto/bcrypt"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// afterOnePut returns a real etcd's snapshot at revision 2.
func afterOnePut(t *testing.T, version string) *load {
	l, n := newLoad(version), newNode(t, "1", filepath.Join(t.TempDir(), "source"))
	l.db, n.etcd = filepath.Join(t.TempDir(), "base"), []string{etcdbin.Etcd(t, version)}
	newSender(t, n, l)
	n.end(syscall.SIGKILL)
	return l
}

// scripted stores a snapshot, and a log with one step for each letter:
//
//	.     a put
//	x, y  a put with a failing read, which member x or y answers, and the shipping member refuses
//	X, Y  the same, but the shipping member carries it out
//	u     a new user, with a password in clear
//	+     the shipping member makes a revision without a new entry
//	|, ~  the end of a segment, with an exact revision or with loose bounds
//	#     the same as ~, with a hash
//	S, O  a snapshot, by the shipping member or by another
//
// A key is its letter and its position.
func scripted(t *testing.T, l *load, script string) *archive {
	arc, live := emptyArchive(t), filepath.Join(t.TempDir(), "db")
	arc.base = arc.snapshot(t, l, 0, 0)
	copyFile(t, live, l.db)
	member, err := Open(live)
	if err != nil {
		t.Fatal(err)
	}
	defer closeIt(t, member)
	end, entries := chain.Base(arc.base, 1, strings.Repeat("0", 64)), []*raftpb.Entry(nil)
	for i, step := range script {
		put := &pb.PutRequest{Key: fmt.Appendf(nil, "%c%d", step, i)}
		r := &pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: uint64(step|0x20)<<48 + uint64(i)}}
		switch step {
		case '+':
			member.kv.Put(put.Key, nil, 0)
			continue
		case 'S', 'O':
			member.kv.Commit()
			state := cluster.EtcdState{Version: l.etcd, Term: 9, Applied: member.Index(), Revision: member.Revision() - 1}
			meta := backup.Meta{Cluster: "c", Epoch: 1, By: map[rune]string{'S': "a", 'O': "b"}[step], Now: start}
			if _, err := new(backup.Live).Take(t.Context(), snapshotFile{live, state}, arc.st, meta); err != nil {
				t.Fatal(err)
			}
			continue
		case '|', '~', '#':
			end, entries = arc.endSegment(t, end, chain.Segment{Entries: entries, Header: recorded(member, step)}), nil
			continue
		case 'u':
			r.AuthUserAdd = &pb.AuthUserAddRequest{Name: "ann", Password: "secret"}
		case '.':
			r.Put = put
		default:
			r.Txn = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put}},
				{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: put.Key, Revision: 999}}}}}
		}
		entries = append(entries, entryAt(member.Index()+1, marshal(t, r)))
		if step == 'X' || step == 'Y' {
			r.Txn, r.Put = nil, put
		}
		if err := member.Apply(entryAt(member.Index()+1, marshal(t, r))); err != nil {
			t.Fatal(err)
		}
	}
	return arc
}

func recorded(member *Applier, step rune) chain.Header {
	revision := member.Revision()
	h := chain.Header{LastRevision: revision, Ceiling: chain.Bound{Index: member.Index(), Revision: revision}}
	if step != '|' {
		h.LastRevision, h.Ceiling.Revision = revision-2, revision+2
	}
	if hash, compacted, _ := member.Hash(revision); step == '#' {
		h.Check = &chain.HashKV{Revision: revision, Compact: compacted, Hash: hash}
	}
	return h
}

func (arc *archive) endSegment(t *testing.T, before cluster.LogEnd, s chain.Segment) cluster.LogEnd {
	s.Cluster, s.Epoch, s.Chain, s.Number, s.Previous, s.Etcd, s.By = "c", 1, 1, before.Number+1, before.SHA256, arc.base.Etcd, "a"
	s.From, s.To, s.FirstRevision, s.LastRevision = start, start, before.Revision, max(before.Revision, s.LastRevision)
	if s.Number == 1 {
		s.Base = arc.base.Key
	}
	object, end, err := arc.src.Log.Codec.Encode(s)
	if err = cmp.Or(err, arc.st.Create(t.Context(), s.Key(), object)); err != nil {
		t.Fatal(err)
	}
	return end
}

// planTo plans from the first snapshot.
func (arc *archive) planTo(t *testing.T, revision int64) Plan {
	plans, err := Survey(t.Context(), arc.src, Cut{Revision: revision})
	if err != nil {
		t.Fatal(err)
	}
	return plans[len(plans)-1]
}

// outcome lists the keys of the transactions, and how sure the replay is.
func outcome(keys []string, unsettled string, mismatch, err error) string {
	keys = slices.DeleteFunc(keys, func(key string) bool { return !strings.ContainsAny(key, "xyXY") })
	switch {
	case errors.Is(err, ErrDiverged):
		return "fails"
	case err != nil:
		return err.Error()
	case mismatch != nil:
		keys = append(keys, "mismatch")
	case unsettled != "":
		keys = append(keys, "unsettled")
	}
	return strings.Join(keys, " ")
}

func (arc *archive) restored(t *testing.T, p Plan) string {
	dir := filepath.Join(t.TempDir(), "m")
	defer os.RemoveAll(dir)
	r, err := Build(t.Context(), arc.src, p, nil, newNode(t, "3", dir).target(0))
	if err != nil {
		return outcome(nil, "", nil, err)
	}
	a := openCopy(t, filepath.Join(dir, "member", "snap", "db"))
	defer closeIt(t, a)
	if want := cmp.Or(p.Cut.Revision, r.Revision); a.Revision() != want {
		t.Errorf("restored revision %d, want %d", a.Revision(), want)
	}
	users := schema.NewAuthBackend(a.lg, a.be)
	if ann := users.GetUser("ann"); ann != nil {
		cost, err := bcrypt.Cost(ann.Password)
		return fmt.Sprint("cost ", cost, " ", cmp.Or(err, bcrypt.CompareHashAndPassword(ann.Password, []byte("secret"))))
	}
	all, err := a.kv.Range(t.Context(), []byte{0}, []byte{}, mvcc.RangeOptions{})
	var keys []string
	for _, kv := range all.KVs {
		keys = append(keys, string(kv.Key))
	}
	return outcome(keys, r.unsettled, r.Mismatch, err)
}

func (arc *archive) read(t *testing.T, p Plan) string {
	f, err := Load(t.Context(), arc.src, p, t.TempDir(), func(string, int64, int64) {}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var keys []string
	if _, err = f.Reach(t.Context(), p); err == nil {
		for kv := range f.Keys(keytable.Range{}) {
			keys = append(keys, string(kv.Key))
		}
		err = f.Confirm(t.Context())
	}
	return outcome(keys, f.Unsettled, nil, err)
}

func (arc *archive) withEtcd(t *testing.T, version string) *archive {
	with := *arc
	with.src.Etcds = func(string) ([]string, error) { return []string{etcdbin.Etcd(t, version)}, nil }
	return &with
}

func wantOutcome(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %q, want %q", what, got, want)
	}
}

// TestDoubts: a restore and a Follower give each transaction the result that the shipping member had.
func TestDoubts(t *testing.T) {
	t.Parallel()
	l := afterOnePut(t, etcdbin.V34)
	for name, c := range map[string]struct {
		script   string
		revision int64
		want     string
	}{
		"refused, settled after the cut": {".x..~..~..~.|", 4, ""},
		"applied, settled after the cut": {".X..~..~..~.|", 5, "X1"},
		"after the cut":                  {"..X.~.X~.|", 3, ""},
		"at the end of the log":          {"..|.x~", 0, "unsettled"},
		"refused, settled by a snapshot": {".x..~..~S", 4, ""},
		"applied, settled by a snapshot": {".X..~.S.~", 5, "X1"},
		"a snapshot after the log's end": {".x..~yS", 4, ""},
		"refused, settled by a hash":     {".x..#", 0, ""},
		"applied, settled by a hash":     {".X..#", 0, "X1"},
		"several refused":                {"x.xy.|", 0, ""},
		"several applied":                {"X.XY.|X.|", 0, "X0 X2 X6 Y3"},
		"of two members":                 {"x.|Y.|x.|Y|", 0, "Y3 Y9"},
		"of two members in one segment":  {"xY.Y.|", 0, "Y1 Y3 unsettled"},
		"applied again after a restart":  {".x|+.|x.|", 0, "x1"},
		"no result fits":                 {".x++.|", 0, "fails"},
		"no result fits after the cut":   {".x..~..~..~++.|", 4, "unsettled"},
	} {
		t.Run(name, func(t *testing.T) {
			arc := scripted(t, l, c.script)
			p := arc.planTo(t, c.revision)
			wantOutcome(t, "restored", arc.restored(t, p), c.want)
			wantOutcome(t, "read", arc.read(t, p), c.want)
		})
	}
	t.Run("a bootstrap record alone decides", func(t *testing.T) {
		arc := scripted(t, l, ".X....~.|")
		p, err := Fixed(t.Context(), arc.src, arc.base, arc.planTo(t, 5).Last)
		if err != nil {
			t.Fatal(err)
		}
		wantOutcome(t, "a recovery", arc.restored(t, p), "unsettled")
		p.Cut.Index = arc.base.Index + 3
		p.Exact = chain.Bound{Index: p.Cut.Index, Revision: 5}
		wantOutcome(t, "a rewind", arc.restored(t, p), "X1")
	})
	t.Run("another member's snapshot only confirms", func(t *testing.T) {
		for script, want := range map[string]string{".x..~O": "", ".x..~+O": "unsettled"} {
			arc := scripted(t, l, script)
			wantOutcome(t, script, arc.restored(t, arc.planTo(t, 4)), want)
		}
	})
	t.Run("a password is hashed as etcd does", func(t *testing.T) {
		arc := scripted(t, l, "u.|")
		wantOutcome(t, "built in", arc.restored(t, arc.planTo(t, 0)), "cost 10 <nil>")
	})
}

// TestDoubtsWithOwnEtcd: left to itself, an etcd before 3.7 carries out every such transaction in a replay.
func TestDoubtsWithOwnEtcd(t *testing.T) {
	for version, c := range map[string]struct{ script, want string }{
		etcdbin.V34: {"Y.|x..~x.~..~.|", "Y0"},
		etcdbin.V35: {"..x..~", "unsettled"},
		etcdbin.V36: {"Y.|x..~x.~..~.|", "Y0"},
		etcdbin.V37: {"..x..~", ""},
	} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			l := afterOnePut(t, version)
			arc := scripted(t, l, c.script).withEtcd(t, version)
			wantOutcome(t, c.script, arc.restored(t, arc.planTo(t, 5)), c.want)
			arc = scripted(t, l, ".+.|...~").withEtcd(t, version)
			wantOutcome(t, "other revisions", arc.restored(t, arc.planTo(t, 0)), "mismatch")
		})
	}
}
