package locate

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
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
	i := slices.IndexFunc(members, func(m cluster.Member) bool { return m.ID == id || id == 0 && (m.Name == name || len(members) == 1) })
	if i < 0 {
		return cluster.Member{}, nil
	}
	return members[i], nil
}

// readMembers reads the member list of a running etcd's database. bbolt cannot, because it waits
// for etcd's lock. A commit may overwrite a page meanwhile, which gives an error.
func readMembers(path string) (members []cluster.Member, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	defer func() {
		if recover() != nil { // an offset that is out of range
			members, err = nil, fmt.Errorf("%s is being written, or is damaged", path)
		}
	}()
	db, root := openPages(f)
	db.walk(db.page(root), 0, func(key, bucket []byte) {
		if string(key) != "members" {
			return
		}
		top := bucket[bucketHeader:] // a small bucket is stored inline
		if id := native.Uint64(bucket); id != 0 {
			top = db.page(id)
		}
		db.walk(top, 0, func(_, entry []byte) {
			var m struct {
				ID                   uint64
				Name                 string
				PeerURLs, ClientURLs []string
			}
			err = errors.Join(err, json.Unmarshal(entry, &m))
			members = append(members, cluster.Member{ID: cluster.MemberID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
		})
	})
	return members, err
}

// bbolt's file format, in bytes. Numbers are in the machine's byte order.
const (
	pageHeader, bucketHeader, elementSize = 16, 16, 16
	metaPageSize, metaRoot, metaTx        = pageHeader + 8, pageHeader + 16, pageHeader + 48
	branchPage                            = 1
	// These bound the work on a damaged file. Both buckets are small.
	largestPage, deepest = 1 << 20, 1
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
