package salvage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
)

// record reserves a history's number. It is never deleted, so no number is used twice.
type record struct {
	Epoch     cluster.Epoch     `json:"epoch"`
	History   cluster.History   `json:"history"`
	ClusterID cluster.ClusterID `json:"cluster_id"`
	By        string            `json:"by"`
	Nonce     string            `json:"nonce"`
	// Source is the key of the snapshot that is copied. Empty: the member's own database.
	Source string `json:"source,omitempty"`
	// Last is the entry with which the upload is finished. 0: the history has no log.
	Last uint64 `json:"last_index,omitempty"`
}

func (r record) key() string {
	return fmt.Sprintf("%shistories/%010d/%d.json", cluster.SalvagePrefix, r.Epoch, r.History)
}

// claim returns store.ErrExists if the number is taken.
func (r record) claim(ctx context.Context, a *archive.Archive) error {
	data, err := format.Marshal(r)
	if err != nil {
		return err
	}
	return a.Create(ctx, r.key(), data)
}

// history is what the store holds of a salvaged history.
type history struct {
	record
	base cluster.Backup // no key: not stored yet
	log  chain.Chain
	end  cluster.LogEnd // Number 0: no segment
	// committed is the last entry that the stored segments know to be committed.
	committed uint64
}

// list returns an epoch's salvaged histories in order, with only their records read. One whose
// record is damaged belongs to nobody.
func list(ctx context.Context, a *archive.Archive, epoch cluster.Epoch) (all []*history, err error) {
	for number := cluster.FirstSalvaged; ; number++ {
		place := record{Epoch: epoch, History: number}
		data, err := a.Read(ctx, place.key())
		if errors.Is(err, store.ErrNotFound) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		h := new(history)
		if format.Unmarshal(data, &h.record) != nil || h.key() != place.key() {
			h.record = place
		}
		all = append(all, h)
	}
}

// load reads the manifest and the end of the log.
func (h *history) load(ctx context.Context, a *archive.Archive) error {
	snapshots, _, err := backup.ListSalvaged(ctx, a.Sealed, h.Epoch)
	if err != nil {
		return err
	}
	h.base, _ = cluster.First(snapshots, func(b cluster.Backup) bool { return b.History == h.History })
	chains, err := chain.ListWith(ctx, a, h.Epoch, h.History)
	if err != nil || len(chains) == 0 {
		return err
	}
	h.log = chains[0]
	if _, missing := h.log.Missing(); missing || h.log.First() > 1 || h.base.Key == "" {
		return fmt.Errorf("history %d: %w: a part of it is missing", h.History, chain.ErrDamaged)
	}
	last, end, err := a.Log.Header(ctx, h.Epoch, h.log.Number, h.log.Last())
	h.end, h.committed = end, last.Committed
	return err
}

func (h *history) finished() bool { return h.base.Key != "" && h.end.Index >= h.Last }

func (h *history) result() Result {
	logged := h.end.Index > h.base.Index && (h.Source != "" || h.base.Index <= h.base.Fork.Shared)
	return Result{cluster.Salvaged(h.Epoch, h.History, logged), h.base.Key, h.end}
}

// Delete removes a salvaged history's snapshot and log. The manifest goes first, so that nothing
// reads a part of it. It returns the number of objects.
func Delete(ctx context.Context, st backup.Store, epoch cluster.Epoch, h cluster.History) (int, error) {
	objects, err := st.List(ctx, fmt.Sprintf("%sbackups/%010d/", cluster.SalvagePrefix, epoch))
	if err != nil || !h.Salvaged() {
		return 0, err
	}
	var keys []string
	for _, o := range objects {
		if b, known := backup.Named(o.Key); known && b.History == h && backup.IsKey(o.Key) {
			keys = slices.Insert(keys, 0, o.Key)
		} else if known && b.History == h {
			keys = append(keys, o.Key)
		}
	}
	chains, err := chain.ListWith(ctx, st, epoch, h)
	if err != nil {
		return 0, err
	}
	for _, c := range chains {
		for n := range c.Numbers() {
			keys = append(keys, c.Key(n))
		}
	}
	for i, key := range keys {
		if err := st.Delete(ctx, key); err != nil {
			return i, err
		}
	}
	return len(keys), nil
}
