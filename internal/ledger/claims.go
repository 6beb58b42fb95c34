package ledger

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// NewestClaim returns the last entry of the epoch's claims, or ErrNone if there is none with the
// number from. That case costs one read.
func (l *Ledger) NewestClaim(ctx context.Context, epoch cluster.Epoch, from uint64) (cluster.ClaimEntry, error) {
	e, n, err := newest[cluster.ClaimEntry](ctx, l, from, func(n uint64) string { return claimKey(epoch, n) })
	if err == nil {
		err = checkClaim(e, epoch, n)
	}
	if err != nil {
		return cluster.ClaimEntry{}, fmt.Errorf("reading the claims on epoch %d: %w", epoch, err)
	}
	return e, nil
}

// AppendClaim creates e under its number and returns the entry that has that number afterwards:
// e if the nonces match. ErrNone means that the entry before it is missing, so nothing was written.
func (l *Ledger) AppendClaim(ctx context.Context, e cluster.ClaimEntry) (stands cluster.ClaimEntry, err error) {
	e.At = stamp(e.At)
	if err = checkEpoch(e.Epoch); err == nil && e.Number > 1 {
		_, err = read[cluster.ClaimEntry](ctx, l, claimKey(e.Epoch, e.Number-1))
	}
	if err == nil {
		stands, err = create(ctx, l, claimKey(e.Epoch, e.Number), e)
	}
	if err == nil {
		err = checkClaim(stands, e.Epoch, e.Number)
	}
	if err != nil {
		return cluster.ClaimEntry{}, fmt.Errorf("appending a %s to the claims on epoch %d: %w", e.Kind, e.Epoch, err)
	}
	return stands, nil
}

func checkClaim(e cluster.ClaimEntry, epoch cluster.Epoch, n uint64) error {
	switch {
	case e.Epoch != epoch || e.Number != n || e.Nonce == "":
		return corrupt(claimKey(epoch, n), "it is entry %d of epoch %d, nonce %q", e.Number, e.Epoch, e.Nonce)
	case e.Kind == cluster.ClaimStart && (e.Charter == nil || e.Charter.Epoch != epoch+1):
		return corrupt(claimKey(epoch, n), "it has no bootstrap record for epoch %d", epoch+1)
	}
	return nil
}

// ErrEnded says that an epoch's claims end with a start, and take no more entries.
var ErrEnded = errors.New("the epoch has ended")

// LossesOf returns the losses that have been announced to an epoch, also if it has ended.
func (l *Ledger) LossesOf(ctx context.Context, epoch cluster.Epoch) ([]cluster.Loss, error) {
	last, err := l.NewestClaim(ctx, epoch, 1)
	if err == nil && last.Kind == cluster.ClaimStart && last.Number > 1 {
		last, err = read[cluster.ClaimEntry](ctx, l, claimKey(epoch, last.Number-1))
	}
	if errors.Is(err, ErrNone) {
		return nil, nil
	}
	return last.Losses, err
}

// AnnounceLoss appends losses, or their acknowledgements, to the claims on the one epoch that lacks
// their writes. Its members read them, even if they cannot reach the node that holds the data. It
// is safe to repeat.
func (l *Ledger) AnnounceLoss(ctx context.Context, losses ...cluster.Loss) error {
	loss := losses[0]
	for range contended {
		last, err := l.NewestClaim(ctx, loss.MissingIn, 1)
		isNews := func(loss cluster.Loss) bool {
			i := slices.IndexFunc(last.Losses, loss.Same)
			return i < 0 || loss.Updates(last.Losses[i])
		}
		switch {
		case err != nil && !errors.Is(err, ErrNone):
			return err
		case !slices.ContainsFunc(losses, isNews):
			return nil
		case last.Kind == cluster.ClaimStart:
			return fmt.Errorf("announcing lost writes to epoch %d: %w", loss.MissingIn, ErrEnded)
		}
		_, err = l.AppendClaim(ctx, cluster.ClaimEntry{Epoch: loss.MissingIn, Number: last.Number + 1, Kind: cluster.ClaimLoss,
			By: loss.Node, At: loss.At, Nonce: rand.Text(), Losses: cluster.MergeLosses(last.Losses, losses)})
		if err != nil {
			return err
		}
	}
	return errors.New("announcing lost writes: too many concurrent attempts")
}
