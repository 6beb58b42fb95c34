package backup

import (
	"context"
	"errors"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// ProtectionOf returns how a snapshot was stored.
func ProtectionOf(b cluster.Backup) seal.Protection {
	return seal.Protection{Encrypted: b.Encryption != "", Signed: b.Signer != ""}
}

// NewestProtection returns how the store's newest snapshot with a sound manifest was stored. It needs no keys.
func NewestProtection(ctx context.Context, st *store.Store) (p seal.Protection, found bool, err error) {
	key, _, err := Last(ctx, st)
	if key == "" {
		return p, false, err
	}
	if b, err := Read(ctx, st, key); !errors.Is(err, ErrDamaged) {
		return protectionIn(st, b, err)
	}
	all, _, err := List(ctx, st)
	if err != nil || len(all) == 0 {
		return p, false, err
	}
	return protectionIn(st, all[0], nil)
}

func protectionIn(st *store.Store, b cluster.Backup, err error) (seal.Protection, bool, error) {
	p := ProtectionOf(b)
	p.Exposed = err == nil && !p.Encrypted && st.IsShared()
	return p, err == nil, err
}
