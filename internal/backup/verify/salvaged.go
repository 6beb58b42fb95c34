package verify

import (
	"context"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/salvage"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

// verifySalvaged has one verdict for each history of lost writes, under the key of its manifest.
func (c *Job) verifySalvaged(ctx context.Context, st *archive.Archive) (all []Verdict, err error) {
	snapshots, problems, err := backup.ListSalvaged(ctx, st.Sealed, 0)
	all = slice.Map(problems, func(p backup.Problem) Verdict { return Verdict{Key: p.Key, Problem: p.Err.Error()} })
	for _, b := range snapshots {
		c.does("reading the abandoned history %d of epoch %d", b.History, b.Epoch)
		end, err := salvage.Check(ctx, st, b)
		if err != nil && !archive.IsDamage(err) {
			return all, err
		}
		all = append(all, Verdict{Key: b.Key, Good: err == nil, Epoch: b.Epoch, Index: end.Index, Revision: max(b.Revision, end.Revision),
			Size: b.StoredSize, Signed: b.Signer != "", Sealed: b.Encryption != "", Problem: failure.Text(err)})
	}
	return all, err
}
