package chain

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/objectstore"
)

// memory is an objectstore.Objects. fault may fail a request, or change the bytes that it carries.
type memory struct {
	mu      sync.Mutex
	objects map[string][]byte
	fault   func(op, key string, data []byte) error
}

func (m *memory) do(op, key string, data []byte, apply func()) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fault != nil {
		if err := m.fault(op, key, data); err != nil {
			return err
		}
	}
	apply()
	return nil
}

func (m *memory) Write(_ context.Context, key string, data []byte, _ bool) error {
	data = bytes.Clone(data)
	return m.do("write", key, data, func() { m.objects[key] = data })
}

func (m *memory) Read(ctx context.Context, key string) ([]byte, error) {
	return m.ReadRange(ctx, key, 0, math.MaxInt32)
}

func (m *memory) ReadRange(_ context.Context, key string, offset, length int64) ([]byte, error) {
	m.mu.Lock()
	data, ok := m.objects[key]
	m.mu.Unlock()
	if !ok {
		return nil, store.ErrNotFound
	}
	data = bytes.Clone(data[offset:min(offset+length, int64(len(data)))])
	return data, m.do("read", key, data, func() {})
}

func (m *memory) Delete(_ context.Context, key string) error {
	return m.do("delete", key, nil, func() { delete(m.objects, key) })
}

func (m *memory) List(_ context.Context, prefix string) (all []store.Object, err error) {
	err = m.do("list", prefix, nil, func() {
		for _, key := range slices.Sorted(maps.Keys(m.objects)) {
			if strings.HasPrefix(key, prefix) {
				all = append(all, store.Object{Key: key, Size: int64(len(m.objects[key]))})
			}
		}
	})
	return all, err
}

// packing is one chain in memory, with one entry in each segment.
type packing struct {
	*writer
	*memory
	t       *testing.T
	written map[string][]byte
}

func newPacking(t *testing.T, codec *Codec, segments int) *packing {
	m := &memory{objects: map[string][]byte{}}
	st, err := objectstore.Open(m, "s3://b", "test")
	must(t, err)
	w := &writer{t, codec, st, base}
	for range segments {
		w.write(w.segment(1, 2))
	}
	return &packing{w, m, t, maps.Clone(m.objects)}
}

func (p *packing) chain() Chain {
	p.t.Helper()
	chains, err := ListEvery(p.t.Context(), p.st)
	must(p.t, err)
	return chains[0]
}

func (p *packing) pack(before uint64) error {
	chains, err := List(p.t.Context(), p.st, 1)
	if err != nil {
		return err
	}
	return Pack(p.t.Context(), p.st, chains[0], before, p.t.TempDir(), func(int) {})
}

func (p *packing) reader() Reader {
	return Reader{Objects: WithPacks(p.st), Codec: p.codec, Cluster: "test"}
}

// read lists and reads the whole log as a restore does, which checks every hash and signature.
func (p *packing) read() error {
	ctx, r := p.t.Context(), p.reader()
	chains, err := List(ctx, r.Objects, 0)
	if err != nil {
		return err
	}
	if c, err := Exact(ctx, r.Objects, chains[0], p.end.Number); err != nil || c.Len() != int(p.end.Number) {
		return errors.Join(errors.New("the listing lacks segments"), err)
	}
	for _, err := range r.Walk(ctx, base, p.end.Number) {
		if err != nil {
			return err
		}
	}
	_, err = p.writer.reader().End(ctx, 1) // as the shipper asks
	return err
}

func (p *packing) want(packs, loose int) {
	p.t.Helper()
	if c := p.chain(); len(c.packs) != packs || len(c.loose) != loose {
		p.t.Errorf("%d packs and %d unpacked segments, want %d and %d", len(c.packs), len(c.loose), packs, loose)
	}
}

func TestPackKeepsSignatures(t *testing.T) {
	p := newPacking(t, newCodec(t, signing(t)), 200)
	for _, step := range []struct {
		before       uint64
		packs, loose int
	}{{0, 0, 200}, {minPacked, 0, 200}, {101, 1, 100}, {101, 1, 100}, {120, 1, 100}, {999, 2, 1}} {
		must(t, p.pack(step.before))
		p.want(step.packs, step.loose)
	}
	must(t, p.read())
}

func TestFullPacksAreReadInBlocks(t *testing.T) {
	p := newPacking(t, newCodec(t, nil), maxPacked+100)
	must(t, p.pack(math.MaxUint64))
	p.want(2, 1)
	before := p.st.Requests()["read"]
	must(t, p.read())
	if reads := p.st.Requests()["read"] - before; reads > 30 {
		t.Errorf("%d reads for two packs", reads)
	}
}

func TestPackCrashesAtEveryRequest(t *testing.T) {
	p := newPacking(t, newCodec(t, nil), minPacked+2)
	for crashAt, crashed := 0, true; crashed; crashAt++ {
		left := crashAt
		p.objects, p.fault = maps.Clone(p.written), func(string, string, []byte) error {
			if left--; left < 0 {
				return errBroken
			}
			return nil
		}
		crashed = p.pack(999) != nil
		p.fault = nil
		if err := errors.Join(p.read(), p.pack(999), p.read()); err != nil {
			t.Fatalf("after a crash at request %d: %v", crashAt, err)
		}
		p.want(1, 1)
	}
}

func TestTwoPackersAndARestore(t *testing.T) {
	p := newPacking(t, newCodec(t, nil), 2*page+100)
	for round := range uint64(5) {
		p.objects = maps.Clone(p.written)
		var packers sync.WaitGroup
		var problems [3]error
		packers.Go(func() { problems[0] = p.pack(9999) })
		packers.Go(func() { problems[1] = p.pack(100 + 250*round) })
		problems[2] = errors.Join(p.read(), p.read())
		packers.Wait()
		must(t, errors.Join(errors.Join(problems[:]...), p.read()))
	}
}

func TestListingFromBeforeThePacking(t *testing.T) {
	p := newPacking(t, newCodec(t, nil), 3*page)
	r := p.reader()
	chains, err := List(t.Context(), r.Objects, 1)
	must(t, errors.Join(err, p.pack(2*page)))
	runs, err := Runs(t.Context(), p.st, chains[0])
	from, failed := r.From(t.Context(), chains[0], base.Index+700)
	if must(t, errors.Join(err, failed)); len(runs) != 1 || runs[0].Len() != 3*page || from.Number != 700 {
		t.Errorf("%d runs, and the log continues after segment %d", len(runs), from.Number)
	}
}

func TestPackDeletesOnlyWhatItHasReadBack(t *testing.T) {
	for name, c := range map[string]struct {
		op, suffix   string
		change       func([]byte)
		fails        bool
		packs, loose int
	}{
		"the stored index differs":    {"write", ".pack", func(b []byte) { b[20]++ }, true, 1, 200},
		"a stored segment differs":    {"write", ".pack", func(b []byte) { b[len(b)-1]++ }, true, 1, 200},
		"the pack cannot be read":     {"read", ".pack", nil, true, 1, 200},
		"nothing can be deleted":      {"delete", "", nil, true, 1, 200},
		"a segment is archived":       {"read", "100.seg", nil, true, 2, 3},
		"a body changes on its way":   {"read", "100.seg", func(b []byte) { b[len(b)-1]++ }, false, 2, 3},
		"a header changes on its way": {"read", "100.seg", func(b []byte) { b[bytes.Index(b, []byte(`"a"`))+1]++ }, false, 2, 2},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPacking(t, newCodec(t, nil), 200)
			p.fault = func(op, key string, data []byte) error {
				switch {
				case op != c.op || !strings.HasSuffix(key, c.suffix):
				case c.change == nil:
					return errBroken
				default:
					c.change(data)
				}
				return nil
			}
			if err := p.pack(999); (err != nil) != c.fails || c.change == nil && p.pack(999) == nil {
				t.Errorf("got %v", err)
			}
			p.want(c.packs, c.loose)
			p.fault = nil
			must(t, errors.Join(p.read(), p.pack(999), p.read()))
			if loose := len(p.chain().loose); loose > 3 {
				t.Errorf("%d segments stay unpacked once the store works", loose)
			}
		})
	}
}

func TestDamagedPack(t *testing.T) {
	p := newPacking(t, newCodec(t, nil), 100)
	must(t, p.pack(999))
	key := "test/" + p.chain().packs[0].Pack
	intact := p.objects[key]
	for _, at := range []int{0, 30, int(indexSize(99)) - 1, len(intact) - 1} {
		flipped := bytes.Clone(intact)
		flipped[at] ^= 1
		for _, p.objects[key] = range [][]byte{intact[:at], flipped} {
			if _, _, err := p.reader().Header(t.Context(), 1, 1, 99); !errors.Is(err, ErrDamaged) {
				t.Errorf("damage at byte %d: got %v", at, err)
			}
		}
	}
	_, err := Put(t.Context(), p.st, Key(1, 1, 99), p.written["test/"+Key(1, 1, 99)], Known{})
	must(t, errors.Join(err, p.pack(999), p.read()))
}

// A paused shipper creates a number again after it was packed. Its segment is neither used nor deleted.
func TestSegmentCreatedAfterItsPack(t *testing.T) {
	p := newPacking(t, newCodec(t, nil), 200)
	must(t, p.pack(100))
	late := &writer{t, p.codec, p.st, base}
	late.write(late.segment(2, 2))
	must(t, errors.Join(p.pack(999), p.read()))
	p.want(2, 2)
}

func TestOnlyPacksAreLeft(t *testing.T) {
	p := newPacking(t, newCodec(t, nil), 100)
	must(t, errors.Join(p.pack(999), p.st.Delete(t.Context(), Key(1, 1, 100))))
	if end, err := p.writer.reader().End(t.Context(), 1); !errors.Is(err, ErrDamaged) || end.Chain != 1 || !p.chain().EndsInPack() {
		t.Errorf("the log ends at %+v, %v; a shipper would write chain 1 again", end, err)
	}
}

func TestPruneDeletesWholePacks(t *testing.T) {
	p := newPacking(t, newCodec(t, nil), 4*page)
	must(t, errors.Join(p.pack(101), p.pack(201)))
	for _, step := range [][2]uint64{{99, 1}, {100, 101}, {199, 101}, {1500, 1501}, {9999, 4 * page}} {
		chains, err := List(t.Context(), p.st, 1)
		must(t, err)
		gone, err := p.reader().prune(t.Context(), p.st, chains[0], base.Index+step[0])
		if c := p.chain(); err != nil || c.First() != step[1] || c.Len() != int(4*page-step[1]+1) || gone != chains[0].Len()-c.Len() {
			t.Errorf("up to segment %d: %d are gone, and %d stay from %d on, %v", step[0], gone, c.Len(), c.First(), err)
		}
	}
}
