package store

import (
	"context"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/quorate/quorate/internal/sys/reserve"
)

// isBulk reports that a key is a snapshot's, a log segment's or a pack's. All other objects are small, and a
// veto, a recovery or pruning may depend on them.
func isBulk(key string) bool {
	return strings.HasSuffix(key, ".seg") || strings.HasSuffix(key, ".pack") || strings.Contains(path.Base(key), ".db.zst")
}

// sparing keeps the writes of that object out of etcd's reserve.
func (d *directory) sparing(ctx context.Context, key string, w io.Writer) io.Writer {
	if !isBulk(key) {
		return w
	}
	return reserve.Rule(func(dir string, need int64) error {
		if err := reserve.RuleOf(ctx)(dir, need); err != nil {
			return fmt.Errorf("%w; move the store to another disk, or add space", err)
		}
		return nil
	}).Writer(w, d.root)
}
