package cli

import (
	"cmp"
	"fmt"
	"os"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// heldValues keeps the values of changes in a temporary file until their revision is checked.
// They may not fit in memory: one small log segment can delete a whole database.
type heldValues struct {
	file          *os.File
	released, end int64
	err           error // the first failure to write, which take returns
}

// heldPlace is where one change is in the file.
type heldPlace struct{ offset, size int64 }

// releaseStep is how many bytes are read before their disk space is freed.
const releaseStep = 16 << 20

// hold must be called during keytable's OnChange.
func (h *heldValues) hold(c keytable.Change) heldPlace {
	e := &mvccpb.Event{PrevKv: c.Previous()}
	if !c.Deleted {
		e.Kv = &mvccpb.KeyValue{Key: []byte(c.Key), Value: c.Value, Lease: c.Lease, ModRevision: c.Revision,
			CreateRevision: cmp.Or(e.PrevKv.GetCreateRevision(), c.Revision), Version: e.PrevKv.GetVersion() + 1}
	}
	data, err := proto.Marshal(e)
	if h.err = cmp.Or(h.err, err); h.err == nil {
		_, h.err = h.file.WriteAt(data, h.end)
	}
	place := heldPlace{h.end, int64(len(data))}
	h.end += place.size
	return place
}

// take reads a change. Earlier changes cannot be read after it.
func (h *heldValues) take(place heldPlace) (keyfile.Pair, error) {
	data, e := make([]byte, place.size), &mvccpb.Event{}
	_, err := h.file.ReadAt(data, place.offset)
	if err = cmp.Or(h.err, err, proto.Unmarshal(data, e)); err != nil {
		return keyfile.Pair{}, fmt.Errorf("keeping values in a temporary file: %w", err)
	}
	if done := place.offset - h.released; done >= releaseStep {
		scratch.Release(h.file, h.released, done)
		h.released = place.offset
	}
	return keyfile.Pair{Old: e.PrevKv, New: e.Kv}, nil
}
