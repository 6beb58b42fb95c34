package etcd

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// ReadLocally reads from the member's own database, without asking the other members. It blocks
// while a defragmentation or a commit waits for a read transaction to end.
func (c *Client) ReadLocally(ctx context.Context) error {
	etcd, err := c.open(ctx)
	if err == nil {
		_, err = etcd.Get(ctx, "health", clientv3.WithCountOnly(), clientv3.WithSerializable())
	}
	return err
}
