package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
)

// damagedPrefix holds a mark for each snapshot and segment in which an agent has found damage that
// no listing shows. Marks are unsigned: they only shorten the ranges, and no restore reads them.
const damagedPrefix = "damaged/"

// damageMarks returns when each was marked, by the key of the manifest or segment.
func (s *Archive) damageMarks(ctx context.Context) (map[string]time.Time, error) {
	objects, err := s.List(ctx, damagedPrefix)
	if err != nil {
		return nil, fmt.Errorf("listing the marks of damaged backups: %w", err)
	}
	marks := map[string]time.Time{}
	for _, o := range objects {
		marks[strings.TrimPrefix(o.Key, damagedPrefix)] = o.ModTime
	}
	return marks, nil
}

// MarkDamage records which of the snapshots and segments that were read in full are damaged.
// It deletes the marks of what is intact or gone.
func (s *Archive) MarkDamage(ctx context.Context, damaged map[string]bool) error {
	marks, err := s.damageMarks(ctx)
	if err != nil {
		return err
	}
	for key := range marks {
		is, read := damaged[key]
		_, unread := s.Log.Objects.Read(ctx, key)
		if !is && (read || errors.Is(unread, store.ErrNotFound)) {
			err = errors.Join(err, s.Delete(ctx, damagedPrefix+key))
		}
	}
	for key, is := range damaged {
		if is && (backup.IsKey(key) || chain.IsKey(key)) {
			err = errors.Join(err, s.Put(ctx, damagedPrefix+key, []byte("\n")))
		}
	}
	return err
}

// splitAtMarks splits the runs at each marked segment that is still unusable.
func (in *inventory) splitAtMarks(ctx context.Context, marks map[string]time.Time) {
	for _, key := range slices.Sorted(maps.Keys(marks)) {
		var p place
		if _, err := fmt.Sscanf(key, chain.Prefix+"%d/%d/%d.seg", &p.epoch, &p.chain, &p.number); err != nil {
			continue
		}
		i := slices.IndexFunc(in.runs, func(r run) bool { return r.first.Key() < key && p.at(p.number-1).before(r) })
		if i < 0 {
			continue
		}
		h, _, ok := in.header(ctx, p)
		if ok {
			_, previous, known := in.header(ctx, p.at(p.number-1))
			ok = known && chain.Verify(previous, h) == nil
		}
		if !ok {
			in.split(ctx, i, p.number)
		}
	}
}
