package weekstore

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
)

const (
	namespaces = 100
	// ObjectsInNamespace counts the namespace itself.
	ObjectsInNamespace = 100
	objects            = namespaces * ObjectsInNamespace

	writesInSegment = 10
	// compactEvery is five minutes of writes, as with the API server's default.
	compactEvery = 6000
)

// record is one revision in etcd's database. Its value follows from its fields.
type record struct {
	object                     int
	created, revision, version int64     // version is 0 for a deletion
	terminating                time.Time // of a namespace
}

// request is one Raft entry: a compaction, or a write that compares the object's revision.
type request struct {
	record
	expected  int64
	compactTo int64
}

// load is the cluster's writes, and the database that they leave. It is the same in every run.
type load struct {
	random              *rand.Rand
	idle                int // further objects, which were written first and never change
	index               uint64
	revision, compacted int64
	current             [objects]record // version 0: the object does not exist
	records             []record        // in the database, oldest first
	pending             []request       // for the next segment
}

func newLoad(idle int) *load {
	l := &load{random: rand.New(rand.NewPCG(1, 1)), idle: idle, index: 10 + uint64(idle), revision: 1 + int64(idle)}
	for object := range objects {
		l.put(object, time.Time{})
	}
	l.pending = nil
	return l
}

func (l *load) put(object int, terminating time.Time) {
	was := l.current[object]
	r := record{object: object, created: was.created, version: was.version + 1, terminating: terminating}
	if was.version == 0 {
		r.created = l.revision + 1
	}
	l.write(r)
}

func (l *load) write(r record) {
	l.index, l.revision = l.index+1, l.revision+1
	r.revision = l.revision
	q := request{record: r}
	if was := l.current[r.object]; was.version > 0 {
		q.expected = was.revision
	}
	l.current[r.object], l.records, l.pending = r, append(l.records, r), append(l.pending, q)
}

// churn updates ConfigMaps outside the two namespaces that are deleted. One write in fifty
// deletes an object, and the next one creates it again.
func (l *load) churn() {
	for len(l.pending) < writesInSegment {
		object := 2*ObjectsInNamespace + l.random.IntN(objects-2*ObjectsInNamespace)
		if object%ObjectsInNamespace == 0 {
			continue
		}
		if l.random.IntN(50) == 0 {
			l.write(record{object: object})
		}
		l.put(object, time.Time{})
	}
	if l.revision-l.compacted >= 2*compactEvery {
		l.compact(l.revision - compactEvery)
	}
}

// deleteNamespace takes the steps of the namespace controller.
func (l *load) deleteNamespace(number int, now time.Time) {
	namespace := number * ObjectsInNamespace
	l.put(namespace, now)
	for i := 1; i < ObjectsInNamespace; i++ {
		l.write(record{object: namespace + i})
	}
	l.write(record{object: namespace})
}

func (l *load) compact(to int64) {
	var last [objects]int64
	for _, r := range l.records {
		if r.revision <= to {
			last[r.object] = r.revision
		}
	}
	l.records = slices.DeleteFunc(l.records, func(r record) bool { return r.revision <= to && (r.revision < last[r.object] || r.version == 0) })
	l.index, l.compacted, l.pending = l.index+1, to, append(l.pending, request{compactTo: to})
}

func (q request) message(id uint64) *pb.InternalRaftRequest {
	m := &pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: id}}
	if q.compactTo > 0 {
		m.Compaction = &pb.CompactionRequest{Revision: q.compactTo}
		return m
	}
	key := q.key()
	change := &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key}}}
	if q.version > 0 {
		change.Request = &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: q.value()}}
	}
	m.Txn = &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: key, Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: q.expected}}},
		Success: []*pb.RequestOp{change},
		Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}},
	}
	return m
}

func (r record) isNamespace() bool { return r.object%ObjectsInNamespace == 0 }
func (r record) namespace() string { return fmt.Sprint("team-", r.object/ObjectsInNamespace) }
func (r record) name() string      { return fmt.Sprint("object-", r.object) }

func (r record) key() []byte {
	if r.isNamespace() {
		return []byte("/registry/namespaces/" + r.namespace())
	}
	return []byte("/registry/configmaps/" + r.namespace() + "/" + r.name())
}

// value is in Kubernetes' protobuf. A ConfigMap has 1 KiB of data, half of which compresses.
func (r record) value() []byte {
	kind, meta, data := "Namespace", field(1, r.namespace()), ""
	if !r.isNamespace() {
		noise, random := rand.NewPCG(uint64(r.revision), 0), make([]byte, 0, 512)
		for len(random) < cap(random) {
			random = binary.BigEndian.AppendUint64(random, noise.Uint64())
		}
		kind, meta = "ConfigMap", field(1, r.name())+field(3, r.namespace())
		data = field(3, field(1, "data"), field(2, string(random), strings.Repeat("quorate ", 64)))
	}
	meta += field(5, fmt.Sprintf("%036d", r.created))
	if !r.terminating.IsZero() {
		meta += field(9, string(protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), uint64(r.terminating.Unix()))))
	}
	return []byte("k8s\x00" + field(1, field(1, "v1"), field(2, kind)) + field(2, field(1, meta), data))
}

func field(number protowire.Number, parts ...string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), strings.Join(parts, "")))
}
