package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// Beside names endpoints of which some vote; it goes before the first call. A learner tells its
// status to users alone, and gives no user a token: the client fetches one from these,
// which the learner honours as soon as it has come so far in the log.
func (c *Client) Beside(voters func() []string) { c.voters = voters }

// asGuest is a client of a learner's, with another endpoint's token.
func (c *Client) asGuest(ctx context.Context) (*clientv3.Client, error) {
	token, err := c.borrow(ctx)
	if err != nil {
		return nil, refusal{ErrLearner, fmt.Errorf("a learner cannot issue an authentication token: %w", err)}
	}
	c.guest.Store(true)
	c.bare.Store(token == "")
	cfg := c.config(ctx)
	cfg.Username, cfg.Password, cfg.Token = "", "", token
	return clientv3.New(cfg)
}

// login puts the password of now into a request for a token: etcd's own client
// sends for ever the one that it was made with. And it notes when there must be another
// token that etcd's client would not fetch: the next call begins anew.
func (c *Client) login(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	r, asks := req.(*etcdserverpb.AuthenticateRequest)
	if asks {
		// A password that cannot be read is sent as an empty one. etcd's refusal still shows that it runs and has quorum.
		r.Password, _ = c.auth.Password()
	}
	err := invoke(ctx, method, req, reply, conn, opts...)
	switch known := rpctypes.Error(err); {
	case asks:
		c.bare.Store(errors.Is(known, rpctypes.ErrAuthNotEnabled))
	case c.bare.Load(): // with a client certificate etcd takes its name for the user's, and says no sooner
		if errors.Is(known, rpctypes.ErrUserEmpty) || errors.Is(known, rpctypes.ErrUserNotFound) || errors.Is(known, rpctypes.ErrPermissionDenied) {
			c.worn.Store(true)
		}
	case c.guest.Load() && (errors.Is(known, rpctypes.ErrInvalidAuthToken) || errors.Is(known, rpctypes.ErrAuthOldRevision)):
		c.worn.Store(true)
	}
	return err
}

// borrow asks all voters for a token, of whom some may be down, and takes the first;
// it is empty where nobody needs any.
func (c *Client) borrow(ctx context.Context) (string, error) {
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	type answer struct {
		token string
		err   error
	}
	asked := slices.DeleteFunc(slices.Clone(c.voters()), func(at string) bool { return at == c.endpoint })
	answers := make(chan answer, len(asked))
	for _, at := range asked {
		go func() {
			token, err := Dial(at, c.tls, c.auth).token(ctx)
			answers <- answer{token, err}
		}()
	}
	err := errors.New("no other member is known")
	for range asked {
		a := <-answers
		if a.err == nil {
			return a.token, nil
		}
		err = a.err
	}
	return "", err
}

func (c *Client) token(ctx context.Context) (string, error) {
	cfg := c.config(ctx)
	cfg.Username, cfg.Password = "", "" // or it fetches one by itself, and keeps it
	etcd, err := clientv3.New(cfg)
	if err != nil {
		return "", refine(err)
	}
	defer etcd.Close()
	r, err := etcd.Authenticate(ctx, c.auth.User, "(login puts it in)")
	switch {
	case errors.Is(rpctypes.Error(err), rpctypes.ErrAuthNotEnabled):
		return "", nil
	case err != nil:
		return "", fmt.Errorf("fetching a token from %s: %w", c.endpoint, refine(err))
	}
	return r.Token, nil
}
