package backup

import (
	"context"
	"io"
	"sync"

	"github.com/quorate/quorate/internal/cluster"
)

// Head returns up to n bytes from the beginning of a backup's database, unchecked. An error only shortens them.
func Head(ctx context.Context, st Store, b cluster.Backup, n int64) []byte {
	r, w := io.Pipe()
	var reading sync.WaitGroup
	reading.Go(func() { w.CloseWithError(unpack(ctx, st, b, w)) })
	head, _ := io.ReadAll(io.LimitReader(r, n))
	r.Close()
	reading.Wait()
	return head
}
