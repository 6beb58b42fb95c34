package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/slice"
)

// provenPrefix is where the store tells which backups were restored and found to be the
// cluster's: an object each, named as the backup's manifest. Nobody signs them: they only
// keep what retention would let go.
const provenPrefix = "proven/"

// NoteProven tells it of a backup, and lets go what is told of older ones.
func NoteProven(ctx context.Context, st Store, key string) error {
	if err := st.Create(ctx, provenPrefix+key, []byte("\n")); err != nil && !errors.Is(err, store.ErrExists) {
		return fmt.Errorf("recording that %s passed its restore test: %w", key, err)
	}
	keys, err := Proven(ctx, st)
	for _, k := range keys {
		if CompareKeys(k, key) < 0 && err == nil { // a store that refuses deletes gains a mark with each test
			err = st.Delete(ctx, provenPrefix+k)
		}
	}
	return err
}

// Proven are the keys of the backups of which it is told.
func Proven(ctx context.Context, st Store) (keys []string, err error) {
	all, err := st.List(ctx, provenPrefix)
	if err != nil {
		return nil, fmt.Errorf("listing restore-tested backups: %w", err)
	}
	return slice.Map(all, func(o store.Object) string { return strings.TrimPrefix(o.Key, provenPrefix) }), nil
}
