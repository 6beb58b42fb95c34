// Package discovery is a peers source in etcd's v3 discovery registry, which is
// a few keys in any other etcd:
//
//	etcd://host:2379[,host2:2379]/TOKEN?every=5s
//	   &tls=true &cacert=FILE &cert=FILE &key=FILE &user=NAME&password-file=FILE
//
//	/_etcd/registry/TOKEN/_config/size    how many found the cluster
//	/_etcd/registry/TOKEN/members/ID      name=peerURL, in the order of creation
//	/_etcd/registry/TOKEN/_quorate/ID     ours alone: ID has been a member
//	/_etcd/registry/TOKEN/_quorate-…      ours alone, of print mode
//
// It is what etcd since 3.6 does with --discovery-token, spoken here, so that
// every version of etcd behaves alike, and those that come later join instead
// of ending. The view is all that are registered, the first ones first, and
// the token's size. It is not authoritative.
//
// View only reads. Register and Sync write: a node registers itself once, and
// the keeper brings the registrations in step with the membership (Sync).
// Register never replaces anything; who may write below the token may however
// lead the group astray, so give it the rights to no more than that.
package discovery

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/peers/registry"
)

// Source reads one token's registrations. Safe for concurrent use.
type Source struct {
	*registry.Source
	protocol protocol
}

// Open takes etcd://…/TOKEN and asks nobody. Password and certificates are read
// for each look.
func Open(raw string, ports entry.Ports) (*Source, error) {
	at, token, every, err := parse(raw)
	if err == nil && !tokenForm.MatchString(token) {
		err = errors.New("want a token (letters, digits, dots, dashes and underscores) after the hosts; create one with `quorate discovery new`")
	}
	if err != nil {
		return nil, err
	}
	p := protocol{at: at, token: token}
	keys := registry.Keys{Founders: foundersKey, MemberPrefix: membersKey, MarkPrefix: diskKey}
	return &Source{registry.NewSource(p, keys, "the discovery registry at "+at.String(), ports, every), p}, nil
}

// New makes a token of that size in the etcd that raw names, which is a source
// without its token, and gives the whole source.
func New(ctx context.Context, raw string, size int) (string, error) {
	at, token, _, err := parse(raw)
	switch {
	case err != nil:
		return "", err
	case token != "":
		return "", errors.New("want no token after the hosts: this command creates one")
	case size < 1:
		return "", fmt.Errorf("size: %d: want a number, 1 or more", size)
	}
	secret := make([]byte, 16)
	_, _ = rand.Read(secret) // never fails
	token = hex.EncodeToString(secret)
	err = at.insist(ctx, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, root+token+sizeKey, strconv.Itoa(size))
		return err
	})
	if err != nil {
		return "", fmt.Errorf("creating a token: %w", err)
	}
	hosts, options, _ := strings.Cut(strings.TrimSuffix(raw, "/"), "?")
	if options != "" {
		options = "?" + options
	}
	return strings.TrimSuffix(hosts, "/") + "/" + token + options, nil
}
