package etcd

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const rootUser = "root"

// EnableAuth adds the user root with this client's password, and enables authentication.
// It is safe to repeat. If authentication is on already, it changes nothing.
func (c *Client) EnableAuth(ctx context.Context) error {
	if enabled, _ := c.AuthEnabled(ctx); enabled {
		return nil
	}
	return c.change(ctx, "enabling authentication", func(etcd *clientv3.Client) error {
		password, err := c.auth.Password()
		if err != nil {
			return err
		}
		if _, err = etcd.UserAdd(ctx, rootUser, password); errors.Is(err, rpctypes.ErrUserAlreadyExist) {
			_, err = etcd.UserChangePassword(ctx, rootUser, password)
		}
		if err == nil {
			_, err = etcd.RoleAdd(ctx, rootUser)
		}
		if err == nil || errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
			_, err = etcd.UserGrantRole(ctx, rootUser, rootUser)
		}
		if err == nil {
			_, err = etcd.AuthEnable(ctx)
		}
		return err
	})
}

// LogIn fetches a token if authentication was enabled after this client connected. With a client
// certificate, etcd answers status requests without one, so the client may not have noticed.
func (c *Client) LogIn(ctx context.Context) {
	if c.bare.Load() && c.Healthy(ctx) == nil {
		_, _ = c.open(ctx) // the next call reports a failure
	}
}

// AuthEnabled reports whether authentication is on. etcd 3.4 cannot tell.
func (c *Client) AuthEnabled(ctx context.Context) (enabled bool, err error) {
	err = c.change(ctx, "reading whether authentication is on", func(etcd *clientv3.Client) error {
		status, err := etcd.AuthStatus(ctx)
		enabled = err == nil && status.Enabled
		return err
	})
	return enabled, err
}
