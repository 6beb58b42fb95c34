package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// ListObjects describes each snapshot by its object's key alone, newest first, with or without a
// manifest. under is "" or cluster.SalvagePrefix.
func ListObjects(ctx context.Context, st Store, under string) (all []cluster.Backup, _ error) {
	objects, err := st.List(ctx, under+prefix)
	if err != nil {
		return nil, fmt.Errorf("listing backups: %w", err)
	}
	for _, o := range objects {
		if b, _ := Named(o.Key); isObject(o.Key) {
			b.Key, b.Object, b.StoredSize = manifestOf(o.Key), o.Key, o.Size
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(a, b cluster.Backup) int { return CompareKeys(b.Key, a.Key) })
	return all, nil
}

// IsEncrypted tells by the object's key.
func IsEncrypted(b cluster.Backup) bool { return strings.HasSuffix(b.Object, sealedSuffix) }
