package chain

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"sync"

	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// Kept has at most keptFiles files. Each is full at keptFileBytes or keptFileSegments.
const (
	keptFiles        = 8
	keptFileBytes    = 128 << 20
	keptFileSegments = 8192
	// keptWriteOut is after how many bytes a file goes to the disk, so that no burst delays etcd's fsync.
	keptWriteOut = 8 << 20
)

// Kept holds the segments that a Reader has checked and decrypted last, in files without a name.
// It only saves time: without free space, or after a failure, the Reader asks the store again.
// The nil value keeps nothing. It is safe for concurrent use.
type Kept struct {
	dir string

	mu     sync.Mutex
	files  []*keptFile // the oldest first
	spare  int64
	frozen bool
}

type keptFile struct {
	*os.File
	places           map[position]keptPlace
	size, writtenOut int64
}

// keptPlace is where a segment's keptHeader is, as JSON. Its entries follow.
type keptPlace struct {
	offset          int64
	header, entries int32 // lengths
}

type keptHeader struct {
	Header            Header
	Signed, Encrypted bool
	ObjectSum         string
}

// NewKept returns a Kept with its files in dir. The caller closes it.
func NewKept(dir string) *Kept { return &Kept{dir: dir} }

// Spare makes it leave that many bytes free for other temporary files.
func (k *Kept) Spare(bytes int64) {
	if k != nil {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.spare = max(k.spare, bytes)
	}
}

// Freeze makes it take no further segments.
func (k *Kept) Freeze() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.frozen = true
}

// Close frees the files' space.
func (k *Kept) Close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.giveUp()
}

func (k *Kept) giveUp() {
	for _, f := range k.files {
		_ = f.Close() // it has no name
	}
	k.files, k.frozen = nil, true
}

func (k *Kept) add(s Segment) {
	if k == nil {
		return
	}
	header, err := json.Marshal(keptHeader{s.Header, s.Signed, s.Encrypted, s.objectSum})
	entries, failed := Frame(s.Entries)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.frozen {
		return
	}
	if errors.Join(err, failed) != nil || k.write(s.position(), header, entries) != nil {
		k.giveUp()
	}
}

func (k *Kept) write(at position, header, entries []byte) error {
	if n := len(k.files); n == 0 || k.files[n-1].size >= keptFileBytes || len(k.files[n-1].places) >= keptFileSegments {
		if err := k.beginFile(); err != nil {
			return err
		}
	}
	f := k.files[len(k.files)-1]
	written, err := f.Write(append(header, entries...))
	f.places[at] = keptPlace{f.size, int32(len(header)), int32(len(entries))}
	if f.size += int64(written); f.size-f.writtenOut >= keptWriteOut {
		durable.WriteOut(f.File, f.writtenOut, f.size-f.writtenOut)
		f.writtenOut = f.size
	}
	return err
}

func (k *Kept) beginFile() error {
	if len(k.files) == keptFiles {
		_ = k.files[0].Close() // it has no name
		k.files = slices.Delete(k.files, 0, 1)
	}
	if err := reserve.CheckScratch(k.dir, 2*keptFileBytes+k.spare); err != nil {
		return err
	}
	file, err := scratch.File(k.dir)
	if err == nil {
		k.files = append(k.files, &keptFile{File: file, places: map[position]keptPlace{}})
	}
	return err
}

func (k *Kept) get(at position) (_ Segment, found bool) {
	file, place := k.find(at)
	if file == nil {
		return Segment{}, false
	}
	var h keptHeader
	data := make([]byte, place.header+place.entries)
	if _, err := file.ReadAt(data, place.offset); err != nil || json.Unmarshal(data[:place.header], &h) != nil {
		return Segment{}, false
	}
	entries, err := Unframe(data[place.header:], h.Header.Entries)
	return Segment{Header: h.Header, Entries: entries, Signed: h.Signed, Encrypted: h.Encrypted, objectSum: h.ObjectSum}, err == nil
}

func (k *Kept) find(at position) (*os.File, keptPlace) {
	if k == nil {
		return nil, keptPlace{}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, f := range k.files {
		if place, has := f.places[at]; has {
			return f.File, place
		}
	}
	return nil, keptPlace{}
}

func (s Segment) position() position { return position{id{s.Epoch, s.Chain}, s.Number} }
