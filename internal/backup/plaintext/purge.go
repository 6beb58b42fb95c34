package plaintext

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/salvage"
	"github.com/quorate/quorate/internal/cluster"
)

// Purge is what can be deleted from one store.
type Purge struct {
	// Keeps is the newest intact encrypted snapshot. Nothing after it is deleted.
	Keeps     cluster.Backup
	Snapshots []cluster.Backup
	// Log has the beginnings of chains. A chain cannot have holes and a pack goes only whole, so
	// some encrypted segments may go too.
	Log []chain.Chain
	// Stays says what unencrypted data must stay, each with the way out.
	Stays []error

	st   *archive.Archive
	open []cluster.Loss
}

var (
	errNeeded = errors.New("it is not older than the newest intact encrypted snapshot; give every agent --backup-recipient, write any key, run `quorate backup create`, and try again")
	errLost   = errors.New("it holds lost writes; salvage what you need, run `quorate acknowledge`, and try again")
	// ErrNoneEncrypted says that the unencrypted backups are the only usable ones.
	ErrNoneEncrypted = errors.New("no intact encrypted snapshot is stored, so nothing was deleted; give every agent --backup-recipient, and run `quorate backup create`")
)

// Verifier reads all of a snapshot, as backup.Verify does.
type Verifier func(context.Context, backup.Store, cluster.Backup) error

// Plan decides what to delete, and changes nothing.
func Plan(ctx context.Context, st *archive.Archive, verify Verifier) (p Purge, err error) {
	p.st = st
	if p.Keeps, err = newestEncrypted(ctx, st, verify); err != nil {
		return p, err
	}
	if p.open, err = st.OpenLosses(ctx, 1, p.Keeps.Epoch+1); err != nil { // the next epoch may have no snapshot yet
		return p, err
	}
	plain, err := snapshots(ctx, st.Store)
	if err != nil {
		return p, err
	}
	for _, b := range plain {
		switch {
		case p.holdsLoss(b.Epoch, b.History):
			p.Stays = append(p.Stays, fmt.Errorf("%s stays: %w", b.Key, errLost))
		case b.Epoch > p.Keeps.Epoch, !b.History.Salvaged() && p.isNewer(b):
			p.Stays = append(p.Stays, fmt.Errorf("%s stays: %w", b.Key, errNeeded))
		default:
			p.Snapshots = append(p.Snapshots, b)
		}
	}
	err = p.planLog(ctx, plain)
	return p, err
}

// isNewer ignores the random part of the keys.
func (p *Purge) isNewer(b cluster.Backup) bool {
	k := p.Keeps
	return cmp.Or(p.compareLine(b.Epoch, b.History), cmp.Compare(b.Revision, k.Revision), b.At.Compare(k.At)) > 0
}

func (p *Purge) compareLine(e cluster.Epoch, h cluster.History) int {
	return cmp.Or(cmp.Compare(e, p.Keeps.Epoch), cmp.Compare(h, p.Keeps.History))
}

func newestEncrypted(ctx context.Context, st *archive.Archive, verify Verifier) (cluster.Backup, error) {
	all, _, err := backup.List(ctx, st.Sealed)
	for _, b := range all {
		if b.Cluster != st.Cluster || !backup.IsEncrypted(b) {
			continue
		}
		if err := verify(ctx, st.Sealed, b); !archive.IsDamage(err) {
			return b, err
		}
	}
	return cluster.Backup{}, cmp.Or(err, ErrNoneEncrypted)
}

// holdsLoss reports that a history may have the only copy of writes whose loss nobody has acknowledged.
func (p *Purge) holdsLoss(e cluster.Epoch, h cluster.History) bool {
	return cluster.IsAbandoned(p.open, e, h) || slices.ContainsFunc(p.open, func(l cluster.Loss) bool {
		return l.Epoch == e && (h.Salvaged() || l.InStore && l.MissingIn > e)
	})
}

func (p *Purge) planLog(ctx context.Context, plain []cluster.Backup) error {
	log := archive.New(p.st.Store, p.st.Cluster, nil, nil).Log // it accepts unsigned segments
	chains, err := chain.List(ctx, log.Objects, 0)
	for i, c := range chains {
		newestPlain, _ := cluster.First(plain, func(b cluster.Backup) bool { return b.Epoch == c.Epoch && b.History == c.History() })
		last, why := lastPlain(ctx, log.Objects, c, newestPlain.Revision)
		if last > 0 {
			why = cmp.Or(p.planChain(ctx, log, c, last, i == len(chains)-1), why)
		}
		if why != nil {
			p.Stays = append(p.Stays, fmt.Errorf("a part of the log of epoch %d, chain %d stays: %w", c.Epoch, c.Number, why))
		}
	}
	return cmp.Or(err, ctx.Err())
}

// planChain adds a chain's segments up to last, or says why not all of them can go. The newest
// chain keeps its last segment, which the next one must follow.
func (p *Purge) planChain(ctx context.Context, log chain.Reader, c chain.Chain, last uint64, newest bool) error {
	free := c
	switch order := p.compareLine(c.Epoch, c.History()); {
	case p.holdsLoss(c.Epoch, c.History()):
		return errLost
	case order > 0:
		return errNeeded
	case order == 0:
		if end, _, err := log.Header(ctx, c.Epoch, c.Number, c.Last()); err != nil || newest || end.Last > p.Keeps.Index {
			if free, err = log.Expired(ctx, c, p.Keeps.Index); err != nil {
				return err
			}
		}
	}
	upTo := last
	for _, pack := range c.Packs() {
		if pack.First <= last {
			upTo = max(upTo, pack.Last)
		}
	}
	if free = free.Between(0, upTo); free.Len() > 0 {
		p.Log = append(p.Log, free)
	}
	if free.Last() < upTo {
		return errNeeded
	}
	return nil
}

// Do deletes. The log goes first, because the snapshots help to find it again after an interruption.
func (p Purge) Do(ctx context.Context) (err error) {
	for _, c := range p.Log {
		if _, err := chain.Drop(ctx, p.st.Store, c); err != nil {
			return err
		}
	}
	for _, b := range slices.Backward(p.Snapshots) {
		if b.History.Salvaged() {
			err = errors.Join(err, p.deleteSalvaged(ctx, b))
		} else {
			err = errors.Join(err, backup.Prune(ctx, p.st.Store, []cluster.Backup{b}))
		}
	}
	return err
}

func (p Purge) deleteSalvaged(ctx context.Context, b cluster.Backup) error {
	chains, err := chain.ListWith(ctx, p.st.Store, b.Epoch, b.History)
	if len(chains) > 0 {
		_, err = chain.Drop(ctx, p.st.Store, chains[0])
	}
	if err == nil {
		_, err = salvage.Delete(ctx, p.st.Store, b.Epoch, b.History)
	}
	return err
}
