package agedstore

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/store"
)

const (
	interval  = time.Second / 2
	perPack   = uint64(time.Hour / interval)
	keys      = 100 // that the writes overwrite in turn
	valueSize = 128
)

// log generates one chain. Its writes count from 1, and each is one Raft entry and one revision.
// It does not change after link.
type log struct {
	origin
	etcd         string
	began        time.Time
	writes       uint64 // in a segment
	packed, last uint64 // the last segment in a pack, and of all
	prunedPacks  uint64 // the first packs, which are deleted
	versioned    bool
	keys         *seal.Sealer
	base         string // the first snapshot's key
	baseHash     [sha256.Size]byte

	codec     *chain.Codec
	size      int64                        // of every segment, so that a listing need not generate them
	packIndex []byte                       // of every pack
	hashes    map[uint64][sha256.Size]byte // of the linked segments
}

func segmentsIn(d time.Duration) uint64 { return uint64(d / interval) }

func segmentKey(n uint64) string { return root + chain.Key(1, 1, n) }

func (l *log) timeAfter(n uint64) time.Time { return l.began.Add(time.Duration(n) * interval) }
func (l *log) indexAfter(n uint64) uint64   { return l.index + n*l.writes }
func (l *log) revisionAfter(n uint64) int64 { return l.revision + int64(n*l.writes) }

func (l *log) link(p Past) {
	l.codec, l.hashes = chain.NewCodec(l.keys), map[uint64][sha256.Size]byte{0: l.baseHash}
	l.size = int64(max(len(l.encode(1)), len(l.encode(l.last)))) + 32 + 24*int64(l.writes)
	l.packIndex = chain.PackIndex(slices.Repeat([]uint32{uint32(l.size)}, int(perPack)))
	for _, part := range [][2]time.Duration{{p.Linked.From, p.Linked.To}, {p.Age - Tail, p.Age + Tail}} {
		for n := max(1, segmentsIn(part[0])); n <= segmentsIn(part[1]); n++ {
			l.hashes[n] = sha256.Sum256(l.segment(n))
		}
	}
}

func write(number uint64) *pb.PutRequest {
	put, noise := &pb.PutRequest{Key: fmt.Appendf(nil, "aged/%02d", number%keys)}, rand.NewPCG(number, 0)
	for len(put.Value) < valueSize {
		put.Value = binary.BigEndian.AppendUint64(put.Value, noise.Uint64())
	}
	return put
}

func (l *log) entries(n uint64) (all []*raftpb.Entry) {
	for w := (n-1)*l.writes + 1; w <= n*l.writes; w++ {
		data := must(proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: 1<<40 + w}, Put: write(w)}))
		all = append(all, &raftpb.Entry{Term: new(l.term), Index: new(l.index + w), Type: raftpb.EntryNormal.Enum(), Data: data})
	}
	return all
}

func (l *log) encode(n uint64) []byte {
	previous := l.hashes[n-1]
	h := chain.Header{Cluster: Cluster, ClusterID: l.clusterID, Epoch: 1, Chain: 1, Number: n, Previous: hex.EncodeToString(previous[:]), Etcd: l.etcd, By: "aged",
		From: l.timeAfter(n - 1), To: l.timeAfter(n), FirstRevision: l.revisionAfter(n - 1), LastRevision: l.revisionAfter(n),
		Ceiling: chain.Bound{Index: l.indexAfter(n), Revision: l.revisionAfter(n)}}
	if n == 1 {
		h.Base = l.base
	}
	object, _, err := l.codec.Encode(chain.Segment{Header: h, Entries: l.entries(n)})
	return must(object, err)
}

// segment pads the header's JSON with spaces to the common size, and signs it again.
func (l *log) segment(n uint64) []byte {
	object := l.encode(n)
	parts := bytes.SplitN(object, []byte("\n"), 3)
	header := slices.Concat(parts[0], bytes.Repeat([]byte(" "), int(l.size)-len(object)))
	return fmt.Appendf(nil, "%s\n%x\n%s", header, must(l.keys.Sign(header)), parts[2])
}

// The log's objects are numbered from 0 in the order of their keys: the unpacked segments, then the packs.

func (l *log) count() int { return int(l.last - l.packed + l.packed/perPack - l.prunedPacks) }

// span returns the segments in an object.
func (l *log) span(i int) (first, last uint64) {
	n := l.packed + 1 + uint64(i)
	if n <= l.last {
		return n, n
	}
	last = (n - l.last + l.prunedPacks) * perPack
	return last - perPack + 1, last
}

func (l *log) object(i int) store.Object {
	first, last := l.span(i)
	if first == last {
		return store.Object{Key: segmentKey(last), Size: l.size, ModTime: l.timeAfter(last)}
	}
	return store.Object{Key: packKey(first, last), Size: int64(len(l.packIndex)) + int64(perPack)*l.size, ModTime: l.timeAfter(last)}
}

// search returns the first object whose key is not less than key, and whether it is equal.
func (l *log) search(key string) (int, bool) {
	if key < root+chain.Prefix {
		return 0, false
	}
	i := sort.Search(l.count(), func(i int) bool { return l.object(i).Key >= key })
	return i, i < l.count() && l.object(i).Key == key
}

// read returns the bytes of an object between two offsets within it.
func (l *log) read(i int, from, to int64) []byte {
	first, last := l.span(i)
	var index []byte
	if first < last {
		index = l.packIndex
	}
	start := int64(len(index))
	data := append(make([]byte, 0, to-from+l.size), index[min(from, start):]...)
	for at := max(from, start); at < to; at = from + int64(len(data)) {
		data = append(data, l.segment(first + uint64((at-start)/l.size))[(at-start)%l.size:]...)
	}
	return data[:to-from]
}
