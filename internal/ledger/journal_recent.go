package ledger

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"
)

// RecentJournal returns the newest n entries as they are stored, oldest first. If some cannot
// be read, it returns the others and an error.
func (l *Ledger) RecentJournal(ctx context.Context, n int) ([]json.RawMessage, error) {
	lister, ok := l.store.(Lister)
	if !ok {
		return nil, errors.New("listing the journal: this ledger cannot be listed")
	}
	all, _, err := Journalled(ctx, lister)
	if err != nil {
		return nil, err
	}
	all = all[max(0, len(all)-n):]
	entries, errs := make([]json.RawMessage, len(all)), make([]error, len(all))
	var reads errgroup.Group
	reads.SetLimit(8)
	for i, noted := range all {
		reads.Go(func() error {
			data, err := l.store.Read(ctx, noted.Key)
			if err == nil && !json.Valid(data) {
				err = fmt.Errorf("%s is not JSON", noted.Key)
			}
			if errs[i] = err; err == nil {
				entries[i] = data
			}
			return nil
		})
	}
	_ = reads.Wait()
	entries = slices.DeleteFunc(entries, func(e json.RawMessage) bool { return e == nil })
	if err := cmp.Or(errs...); err != nil {
		return entries, fmt.Errorf("%d of %d journal entries could not be read: %w", len(all)-len(entries), len(all), err)
	}
	return entries, nil
}
