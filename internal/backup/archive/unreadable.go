package archive

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/store"
)

// PastUnreadable returns the archive for an agent that continues the backups: an object that is
// store.ErrUnreadable counts as damaged. A restore must not use it, because that object may be intact.
func (s Archive) PastUnreadable() *Archive {
	st := unreadableAsDamaged{s.Store}
	s.Sealed, s.Log.Objects = backup.Sealed(st, s.Keys), chain.WithPacks(st)
	return &s
}

type unreadableAsDamaged struct{ *store.Store }

func (s unreadableAsDamaged) Read(ctx context.Context, key string) ([]byte, error) {
	data, err := s.Store.Read(ctx, key)
	if errors.Is(err, store.ErrUnreadable) {
		err = fmt.Errorf("%w: %w: %w", backup.ErrDamaged, chain.ErrDamaged, err)
	}
	return data, err
}
