package ledger

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/cluster"
)

// RewriteCharter brings back the charter that a living cluster's data is stamped
// with, in a store that has lost the ledger, or never had it. Numbers have no gaps, so
// those before it are written too: all that is known of them is whose they were. What
// was marked is taken for the worst: the epoch has lived, and its founders have started,
// on disks that nobody knows, so that an empty one is a lost one.
//
// The winner is as WriteCharter's. Where the ledger is another cluster's by now it is
// an error. What a crash leaves is a SeedLost charter as the newest, by which nobody
// founds or starts anything; to write the same again is safe.
func (l *Ledger) RewriteCharter(ctx context.Context, c cluster.Charter) (winner cluster.Charter, err error) {
	for epoch := cluster.Epoch(1); epoch < c.Epoch; epoch++ {
		there, err := l.WriteCharter(ctx, lost(c, epoch))
		if err != nil {
			return cluster.Charter{}, err
		}
		if is, was := there.Identity(), c.Identity(); epoch == 1 && was != "" && is != was {
			return cluster.Charter{}, fmt.Errorf("rewriting bootstrap record %d: the ledger belongs to another cluster of the same name (%s; this one is %s): use a different --cluster or --store", c.Epoch, is, was)
		}
	}
	if _, err := l.charterAt(ctx, c.Epoch); errors.Is(err, ErrNone) {
		if err := l.markLived(ctx, c); err != nil {
			return cluster.Charter{}, err
		}
	}
	return l.WriteCharter(ctx, c)
}

func (l *Ledger) markLived(ctx context.Context, c cluster.Charter) error {
	if err := l.MarkReady(ctx, cluster.ReadyMark{Epoch: c.Epoch, By: c.By, At: c.At}); err != nil {
		return err
	}
	if c.Seed.Kind == cluster.SeedAdopted { // a member's data may lie where no agent looks
		return nil
	}
	for _, f := range c.Founders {
		if _, err := l.MarkStarted(ctx, cluster.StartedMark{Epoch: c.Epoch, Name: f.Name, DiskID: "not known", At: c.At}); err != nil {
			return err
		}
	}
	return nil
}

// lost stands for an earlier charter of the cluster that c is of.
func lost(c cluster.Charter, epoch cluster.Epoch) cluster.Charter {
	first := cmp.Or(c.Lineage, cluster.UnknownIdentity) // the first one's nonce is what all are known by
	return cluster.Charter{Cluster: c.Cluster, Epoch: epoch, Seed: cluster.Seed{Kind: cluster.SeedLost}, By: c.By, At: c.At,
		Reason: fmt.Sprintf("the ledger was lost during epoch %d", c.Epoch), Nonce: first, Size: c.Size}
}
