package backup

import (
	"context"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/cluster"
)

// Verify streams the whole object and checks its and the database's size and
// hash. ErrDamaged is the backup's fault; any other error proves nothing.
func Verify(ctx context.Context, st Store, b cluster.Backup) error {
	if err := unpack(ctx, st, b, io.Discard); err != nil {
		return fmt.Errorf("verifying: %w", err)
	}
	return nil
}
