package chain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Reader reads a cluster's segments out of its store.
type Reader struct {
	Objects Objects
	Codec   *Codec
	Cluster string // quorate's name of it: another's segments are damage
	Kept    *Kept  // optional

	headers *sync.Map // by key; nil: each is read when it is asked for
	held    *Segment
}

// Holding is a reader that does not read s again. s came from a reader of the same store.
func (r Reader) Holding(s Segment) Reader {
	r.held = &s
	return r
}

// Remembering is a reader that reads each header once.
func (r Reader) Remembering() Reader {
	r.headers = cmp.Or(r.headers, new(sync.Map))
	return r
}

type headed struct {
	header Header
	end    cluster.LogEnd
	err    error
}

// Segment reads one segment. One that is not there is store.ErrNotFound.
func (r Reader) Segment(ctx context.Context, epoch cluster.Epoch, chain int, number uint64) (s Segment, end cluster.LogEnd, err error) {
	key, at := Key(epoch, chain, number), position{id{epoch, chain}, number}
	if r.held != nil && r.held.position() == at {
		return *r.held, r.held.End(r.held.objectSum), nil
	}
	if kept, found := r.Kept.get(at); found {
		return kept, kept.End(kept.objectSum), nil
	}
	err = r.read(ctx, key, func(object []byte) error {
		if s, end, err = r.Codec.Decode(ctx, object); err != nil {
			return err
		}
		return r.owns(key, s.Header)
	})
	if err != nil {
		return Segment{}, cluster.LogEnd{}, err
	}
	s.objectSum = end.SHA256
	r.Kept.add(s)
	return s, end, nil
}

// read reads an object. One that arrives damaged it reads once more: it may have been
// whole when it left the store, and what is damaged ends a log.
func (r Reader) read(ctx context.Context, key string, decode func(object []byte) error) error {
	for again := true; ; again = false {
		object, err := r.Objects.Read(ctx, key)
		if err != nil {
			return err
		}
		if err = decode(object); err == nil {
			return nil
		}
		if !again || !errors.Is(err, ErrDamaged) {
			return fmt.Errorf("reading %s: %w", key, err)
		}
	}
}

// Header reads one segment's header, and where the log ends with it. It needs
// no key that opens the body.
func (r Reader) Header(ctx context.Context, epoch cluster.Epoch, chain int, number uint64) (Header, cluster.LogEnd, error) {
	key := Key(epoch, chain, number)
	if r.headers == nil {
		return r.header(ctx, key)
	}
	if known, ok := r.headers.Load(key); ok {
		h := known.(headed)
		return h.header, h.end, h.err
	}
	h, end, err := r.header(ctx, key)
	if err == nil || IsBad(err) {
		r.headers.Store(key, headed{h, end, err})
	}
	return h, end, err
}

func (r Reader) header(ctx context.Context, key string) (h Header, end cluster.LogEnd, err error) {
	err = r.read(ctx, key, func(object []byte) error {
		if h, end, err = r.Codec.DecodeHeader(object); err != nil {
			return err
		}
		return r.owns(key, h)
	})
	if err != nil {
		return Header{}, cluster.LogEnd{}, err
	}
	return h, end, nil
}

// Begin is the header of a chain's first segment. ErrNone when that has been pruned
// since it was listed.
func (r Reader) Begin(ctx context.Context, c Chain) (Header, error) {
	h, _, err := r.Header(ctx, c.Epoch, c.Number, c.First())
	if errors.Is(err, store.ErrNotFound) {
		err = fmt.Errorf("%w: %w", ErrNone, err)
	}
	return h, err
}

// owns says that a segment lies where it belongs.
func (r Reader) owns(key string, h Header) error {
	switch {
	case h.Key() != key:
		return fmt.Errorf("%w: its header says that it is %s", ErrDamaged, h.Key())
	case h.Cluster != r.Cluster:
		return fmt.Errorf("%w: it belongs to cluster %q", ErrDamaged, h.Cluster)
	}
	return nil
}

// End is where the newest chain of an epoch ends; the zero LogEnd when the
// epoch has none. When its last segments are no whole chain the error is
// ErrDamaged and the LogEnd says which chain it is: nothing may be added to it.
func (r Reader) End(ctx context.Context, epoch cluster.Epoch) (cluster.LogEnd, error) {
	c, later, err := lastChain(ctx, r.Objects, epoch)
	if err == nil && len(later) > 0 { // the log may have grown and been packed between the two listings
		c, later, err = lastChain(ctx, r.Objects, epoch)
	}
	// A chain of which only packs are left must not be written again.
	switch {
	case err != nil, len(later)+c.Len() == 0:
		return cluster.LogEnd{}, err
	case len(later) > 0:
		c = later[len(later)-1]
		return cluster.LogEnd{Epoch: epoch, Chain: c.Number}, fmt.Errorf("segment %d of chain %d: %w: it is missing", c.Last()+1, c.Number, ErrDamaged)
	}
	broken := cluster.LogEnd{Epoch: c.Epoch, Chain: c.Number}
	if _, missing := c.Missing(); missing { // a pack may hold it
		if c, err = withItsPacks(ctx, r.Objects, c); err != nil {
			return cluster.LogEnd{}, err
		}
	}
	if n, missing := c.Newest(page).Missing(); missing {
		return broken, fmt.Errorf("segment %d of chain %d: %w: it is missing", n, c.Number, ErrDamaged)
	}
	r.Objects = WithPacks(r.Objects)
	_, end, err := r.Header(ctx, c.Epoch, c.Number, c.Last())
	if err != nil {
		return broken, err
	}
	return end, nil
}

// lastChain lists the end of the epoch's last chain with an unpacked segment, and the packs beyond it.
func lastChain(ctx context.Context, st Objects, epoch cluster.Epoch) (c Chain, later []Chain, err error) {
	chains, err := Tail(ctx, st, epoch)
	if err != nil {
		return c, nil, err
	}
	c.Epoch = epoch
	if len(chains) > 0 {
		c = chains[len(chains)-1]
	}
	later, err = packsFrom(ctx, st, epoch, position{c.id(), c.Last() + 1})
	return c, later, err
}

// Claimed is what the segment says that it continues: where to begin a Walk
// with it, when nothing before it is to be read.
func (h Header) Claimed() cluster.LogEnd {
	return cluster.LogEnd{Epoch: h.Epoch, Chain: h.Chain, Number: h.Number - 1, Index: h.First - 1, Term: h.FirstTerm,
		Revision: h.FirstRevision, SHA256: h.Previous, At: h.From}
}

// IsBad reports that the segment itself is at fault: it is damaged, or no trusted key signed it.
func IsBad(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, seal.ErrUnsigned) || errors.Is(err, seal.ErrForged)
}

// Walk reads the segments after previous, up to the number last, each held
// against the one before. It reads ahead; an error ends it, and everything it
// has yielded before is whole. A segment that is not there is ErrDamaged. A store that
// fails is asked again, a few times: whoever walks would have to begin anew.
func (r Reader) Walk(ctx context.Context, previous cluster.LogEnd, last uint64) iter.Seq2[Segment, error] {
	return func(yield func(Segment, error) bool) {
		ctx, cancel := context.WithCancel(context.WithValue(ctx, walking{}, true))
		defer cancel()
		queue, seen := readAhead{r: r, after: previous, last: last}, splices{}
		for number := previous.Number + 1; number <= last; number++ {
			got := queue.next(ctx)
			if got.err == nil {
				got.err = Verify(previous, got.segment.Header)
			}
			if got.err == nil {
				got.err = seen.check(got.segment, previous.At)
			}
			if errors.Is(got.err, store.ErrNotFound) {
				got.err = fmt.Errorf("segment %d of chain %d: %w: it is missing", number, previous.Chain, ErrDamaged)
			}
			if got.err != nil {
				yield(Segment{}, got.err)
				return
			}
			if !yield(got.segment, nil) {
				return
			}
			previous = got.end
		}
	}
}

// How often Walk asks for a segment, and its first pause; the pauses double, to 7.5 s in all.
const (
	attempts   = 5
	firstPause = 500 * time.Millisecond
)

// insist asks again for a segment that the store fails to give, and once for one that it
// says is not there: those that are walked were listed.
func (r Reader) insist(ctx context.Context, epoch cluster.Epoch, chain int, number uint64) (got reading) {
	absent := 0
	for n := range attempts {
		got.segment, got.end, got.err = r.Segment(ctx, epoch, chain, number)
		if errors.Is(got.err, store.ErrNotFound) {
			absent++
		}
		if got.err == nil || IsBad(got.err) || errors.Is(got.err, seal.ErrNoIdentity) || absent > 1 || n == attempts-1 {
			break
		}
		if clock.Sleep(ctx, firstPause<<n) != nil {
			break
		}
	}
	return got
}

// Entries is Walk for the entries from one index on.
func (r Reader) Entries(ctx context.Context, previous cluster.LogEnd, last, from uint64) iter.Seq2[*raftpb.Entry, error] {
	return func(yield func(*raftpb.Entry, error) bool) {
		for s, err := range r.Walk(ctx, previous, last) {
			if err != nil {
				yield(nil, err)
			}
			for _, e := range s.Entries {
				if e.GetIndex() >= from && !yield(e, nil) {
					return
				}
			}
		}
	}
}
