package discovery

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/peers/registry"
	"github.com/quorate/quorate/internal/sys/slice"
)

// The keys. All but root are relative to the token.
const (
	root        = "/_etcd/registry/"
	sizeKey     = "/_config/size"
	membersKey  = "/members/"
	notedKey    = "/_quorate/"
	diskKey     = "/_quorate-disk/"
	foundersKey = "/_quorate-founders"
)

var errNoToken = errors.New("there is no such token; create one with `quorate discovery new`")

// protocol is registry.Protocol on etcd's v3 API.
type protocol struct {
	at    server
	token string
}

func (p protocol) key(part string) string { return root + p.token + part }

func (p protocol) List(ctx context.Context) (int, []registry.Entry, error) {
	text, state, err := p.readAll(ctx)
	if err != nil {
		return 0, nil, err
	}
	size, err := registry.Size(text)
	return size, state.Entries, err
}

func (p protocol) Read(ctx context.Context) (registry.State, error) {
	_, state, err := p.readAll(ctx)
	return state, err
}

// readAll reads all of the token's keys at one revision, linearizably.
func (p protocol) readAll(ctx context.Context) (size string, state registry.State, err error) {
	err = p.at.with(ctx, func(ctx context.Context, c *clientv3.Client) error {
		reply, err := c.Get(ctx, p.key("/"), clientv3.WithPrefix(), clientv3.WithLimit(3000))
		if err != nil {
			return err
		}
		if reply.More {
			return errors.New("the token has more than 3000 keys")
		}
		state.Version = strconv.FormatInt(reply.Header.Revision, 10)
		for _, kv := range reply.Kvs {
			key := strings.TrimPrefix(string(kv.Key), p.key(""))
			switch {
			case key == sizeKey:
				size = string(kv.Value)
			case key == foundersKey:
				state.Founders = string(kv.Value)
			case strings.HasPrefix(key, membersKey):
				state.Entries = append(state.Entries, registry.Entry{ID: strings.TrimPrefix(key, membersKey), Value: string(kv.Value), Order: kv.CreateRevision})
			case strings.HasPrefix(key, notedKey):
				state.Noted = append(state.Noted, strings.TrimPrefix(key, notedKey))
			}
		}
		if size == "" {
			return errNoToken
		}
		return nil
	})
	return size, state, err
}

func (p protocol) Get(ctx context.Context, key string) (value string, err error) {
	err = p.at.with(ctx, func(ctx context.Context, c *clientv3.Client) error {
		reply, err := c.Get(ctx, p.key(key))
		if err == nil && len(reply.Kvs) > 0 {
			value = string(reply.Kvs[0].Value)
		}
		return err
	})
	return value, err
}

// Create writes nothing below a token that does not exist.
func (p protocol) Create(ctx context.Context, key, value string) error {
	return p.at.with(ctx, func(ctx context.Context, c *clientv3.Client) error {
		tokenExists := clientv3.Compare(clientv3.CreateRevision(p.key(sizeKey)), ">", 0)
		keyAbsent := clientv3.Compare(clientv3.CreateRevision(p.key(key)), "=", 0)
		reply, err := c.Txn(ctx).If(tokenExists, keyAbsent).
			Then(clientv3.OpPut(p.key(key), value)).
			Else(clientv3.OpGet(p.key(sizeKey), clientv3.WithCountOnly())).Commit()
		if err == nil && !reply.Succeeded && reply.Responses[0].GetResponseRange().Count == 0 {
			err = errNoToken
		}
		return err
	})
}

func (p protocol) Put(ctx context.Context, key, value string) error {
	return p.at.with(ctx, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, p.key(key), value)
		return err
	})
}

// Apply makes all changes in one transaction, or none if a key was written after the state was read.
func (p protocol) Apply(ctx context.Context, state registry.State, changes registry.Changes) error {
	revision, err := strconv.ParseInt(state.Version, 10, 64)
	if err != nil {
		return err
	}
	ops := slice.Map(changes.Add, func(e registry.Entry) clientv3.Op { return clientv3.OpPut(p.key(membersKey)+e.ID, e.Value) })
	for _, id := range changes.Note {
		ops = append(ops, clientv3.OpPut(p.key(notedKey)+id, time.Now().UTC().Format(time.RFC3339)))
	}
	for _, id := range changes.Drop {
		ops = append(ops, clientv3.OpDelete(p.key(membersKey)+id), clientv3.OpDelete(p.key(notedKey)+id))
	}
	if state.Founders == "" {
		ops = append(ops, clientv3.OpPut(p.key(foundersKey), registry.Elsewhere))
	}
	unchanged := clientv3.Compare(clientv3.ModRevision(p.key("/")).WithPrefix(), "<", revision+1)
	return p.at.with(ctx, func(ctx context.Context, c *clientv3.Client) error {
		reply, err := c.Txn(ctx).If(unchanged).Then(ops...).Commit()
		if err == nil && !reply.Succeeded {
			err = errors.New("the registry was changed concurrently")
		}
		return err
	})
}
