package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// otherCluster says that a segment is not of the snapshot's etcd cluster; nil: it is, or
// one of them does not tell.
func (p Plan) otherCluster(h chain.Header) error {
	of := p.Base.ClusterID
	if of == 0 || h.ClusterID == 0 || h.ClusterID == of {
		return nil
	}
	return fmt.Errorf("segment %d: %w: it belongs to etcd cluster %s, but the snapshot belongs to %s", h.Number, chain.ErrDamaged, h.ClusterID, of)
}

// Fixed plans what a charter says: a snapshot, and the log up to an end, so that
// all founders restore the same. The zero end is the snapshot alone.
func Fixed(ctx context.Context, src Source, b cluster.Backup, end cluster.LogEnd) (Plan, error) {
	p := Plan{Base: b, Etcd: b.Etcd, fixed: true}
	if end == (cluster.LogEnd{}) {
		return p, nil
	}
	chains, err := chain.ListLatest(ctx, src.Log.Objects, end.Epoch)
	if err != nil {
		return Plan{}, err
	}
	if latest, err := p.fixedIn(ctx, src, chains, end); err == nil {
		return latest, nil
	}
	if chains, err = chain.ListWith(ctx, src.Log.Objects, end.Epoch, end.History()); err != nil {
		return Plan{}, err
	}
	return p.fixedIn(ctx, src, chains, end)
}

func (p Plan) fixedIn(ctx context.Context, src Source, chains []chain.Chain, end cluster.LogEnd) (_ Plan, err error) {
	i := slices.IndexFunc(chains, func(c chain.Chain) bool { return c.Number == end.Chain })
	if i < 0 {
		return Plan{}, fmt.Errorf("chain %d of epoch %d: %w: it is missing", end.Chain, end.Epoch, backup.ErrDamaged)
	}
	p.From, err = from(ctx, src.Log, chains[i], p.Base.Index)
	if errors.Is(err, chain.ErrNone) {
		err = chain.ErrNone // damage beside it lays no blame on the charter
	}
	if err != nil {
		return Plan{}, fmt.Errorf("finding the log after %s: %w", p.Base.Key, err)
	}
	needed := chains[i].Between(p.From.Number+1, end.Number)
	p.Segments, p.Bytes = needed.Len(), needed.Size()
	_, p.Last, err = src.Log.Header(ctx, end.Epoch, end.Chain, end.Number)
	if err == nil && p.Last.SHA256 != end.SHA256 {
		err = fmt.Errorf("segment %d: %w: its SHA-256 does not match the bootstrap record", end.Number, chain.ErrDamaged)
	}
	return p, err
}

// Whole is the plan as far as each byte of its log is good: all of it is read as
// Build reads it, and nothing applied. Broken says what is not.
func (p Plan) Whole(ctx context.Context, src Source) (Plan, error) {
	if p.Segments == 0 {
		return p, nil
	}
	good, etcd := p.From.Number, ""
	for s, err := range src.Log.Walk(ctx, p.From, p.Last.Number) {
		if err == nil {
			err = p.otherCluster(s.Header)
		}
		switch {
		case chain.IsBad(err):
			return p.cutAt(ctx, src, good, err.Error())
		case err != nil:
			return p, fmt.Errorf("reading the log: %w", err)
		case s.Etcd != etcd:
			p.upgrades = append(p.upgrades, s.Number)
		}
		good, etcd = s.Number, s.Etcd
	}
	return p, nil
}

// cutAt is the plan up to its last good segment.
func (p Plan) cutAt(ctx context.Context, src Source, good uint64, why string) (_ Plan, err error) {
	var end cluster.LogEnd
	if good > p.From.Number {
		_, end, err = src.Log.Header(ctx, p.Last.Epoch, p.Last.Chain, good)
	}
	p = p.upTo(end)
	p.Broken = why
	p.Passed = p.passed()
	return p, err
}
