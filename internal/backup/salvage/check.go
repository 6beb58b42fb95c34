package salvage

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// Remains reports whether the store still holds the upload. It may have been replaced by an older
// copy, or by the second store. Without everyByte, only the ends of the history are read.
func (r Result) Remains(ctx context.Context, a *archive.Archive, everyByte bool) (bool, error) {
	b, err := backup.Read(ctx, a.Sealed, r.Manifest)
	end := r.End
	if err == nil && end.Number > 0 {
		_, end, err = a.Log.Header(ctx, end.Epoch, end.Chain, end.Number)
	}
	if err == nil && everyByte {
		_, err = Check(ctx, a, b)
	}
	if isUnfit(err) {
		return false, nil
	}
	return err == nil && end.SHA256 == r.End.SHA256, err
}

// Check reads every byte of the salvaged history that begins with a snapshot, and returns the end
// of its log. It needs no key to decrypt. archive.IsDamage says whether an error is the history's fault.
func Check(ctx context.Context, a *archive.Archive, b cluster.Backup) (end cluster.LogEnd, err error) {
	if err := backup.VerifyStored(ctx, a.Sealed, b); err != nil {
		return end, err
	}
	chains, err := chain.ListWith(ctx, a, b.Epoch, b.History)
	for _, c := range chains {
		for n := range c.Numbers() {
			h, next, err := a.Log.Header(ctx, c.Epoch, c.Number, n)
			if err == nil && n > 1 {
				err = chain.Verify(end, h)
			}
			if err != nil {
				return end, err
			}
			end = next
		}
	}
	if err == nil && end.Index < b.Fork.Reaches {
		err = fmt.Errorf("%w: its log ends at index %d instead of %d; it may still be being uploaded", chain.ErrDamaged, end.Index, b.Fork.Reaches)
	}
	return end, err
}
