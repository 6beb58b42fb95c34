package locate

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// storedMember returns the data's own entry in its member list. It needs no login and no quorum.
// The WAL tells which entry that is, or else the name.
func storedMember(dataDir, name string) (cluster.Member, error) {
	members, err := readMembers(datadir.ToBackendFileName(dataDir))
	if err != nil {
		return cluster.Member{}, fmt.Errorf("reading etcd's data directory: %w", err)
	}
	id := etcd.ReadDisk(dataDir, dataDir).MemberID
	own, _ := cluster.First(members, func(m cluster.Member) bool { return m.ID == id || id == 0 && (m.Name == name || len(members) == 1) })
	return own, nil
}

func readMembers(path string) (members []cluster.Member, err error) {
	entries, err := ReadBucket(path, "members")
	for _, id := range slices.Sorted(maps.Keys(entries)) {
		var m struct {
			ID                   uint64
			Name                 string
			PeerURLs, ClientURLs []string
		}
		err = errors.Join(err, json.Unmarshal(entries[id], &m))
		members = append(members, cluster.Member{ID: cluster.MemberID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}
	return members, err
}

// ReadBucket reads a small bucket of a database, also while etcd runs. bbolt cannot, because it waits
// for etcd's lock. A commit may overwrite a page meanwhile, which gives an error.
func ReadBucket(path, name string) (entries map[string][]byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	defer func() {
		if recover() != nil { // an offset that is out of range
			entries, err = nil, fmt.Errorf("%s is being written, or is damaged", path)
		}
	}()
	entries = map[string][]byte{}
	db, root := openPages(f)
	db.walk(db.page(root), 0, func(key, bucket []byte) {
		if string(key) != name {
			return
		}
		top := bucket[bucketHeader:] // a small bucket is stored inline
		if id := native.Uint64(bucket); id != 0 {
			top = db.page(id)
		}
		db.walk(top, 0, func(key, value []byte) { entries[string(key)] = value })
	})
	return entries, nil
}

// bbolt's file format, in bytes. Numbers are in the machine's byte order.
const (
	pageHeader, bucketHeader, elementSize = 16, 16, 16
	metaPageSize, metaRoot, metaTx        = pageHeader + 8, pageHeader + 16, pageHeader + 48
	branchPage                            = 1
	// These bound the work on a damaged file. Three levels hold over 100,000 users.
	largestPage, deepest = 1 << 20, 2
)

var native = binary.NativeEndian

type pages struct {
	file io.ReaderAt
	size int64
}

// openPages also returns the root page of the newest transaction.
func openPages(f io.ReaderAt) (p pages, root uint64) {
	p = pages{file: f}
	p.size = int64(native.Uint32(p.read(0, metaTx)[metaPageSize:]))
	meta, other := p.page(0), p.page(1)
	if native.Uint64(other[metaTx:]) > native.Uint64(meta[metaTx:]) {
		meta = other
	}
	return p, native.Uint64(meta[metaRoot:])
}

// read returns fewer bytes if the file has no more.
func (p pages) read(offset, n int64) []byte {
	b := make([]byte, min(n, largestPage))
	got, _ := p.file.ReadAt(b, offset)
	return b[:got:got]
}

func (p pages) page(id uint64) []byte {
	offset := int64(id) * p.size
	overflow := native.Uint32(p.read(offset, pageHeader)[12:])
	return p.read(offset, (1+int64(overflow))*p.size)
}

func (p pages) walk(page []byte, depth int, each func(key, value []byte)) {
	for i := range int(native.Uint16(page[10:])) {
		switch e := page[pageHeader+i*elementSize:]; {
		case native.Uint16(page[8:]) != branchPage:
			data, keySize, valueSize := e[native.Uint32(e[4:]):], native.Uint32(e[8:]), native.Uint32(e[12:])
			each(data[:keySize], data[keySize:][:valueSize])
		case depth < deepest:
			p.walk(p.page(native.Uint64(e[8:])), depth+1, each)
		}
	}
}
