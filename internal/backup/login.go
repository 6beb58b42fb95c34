package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"
)

// Login is how an agent identifies itself to etcd. Without a User, etcd takes the common name
// of a client certificate that it has verified.
type Login struct {
	User, Password string
	CommonName     string
}

// users are those of a database that has authentication enabled.
type users map[string]*authpb.User

// readUsers returns nil if authentication is off.
func readUsers(tx *bbolt.Tx) (users, error) {
	auth, all := tx.Bucket(schema.Auth.Name()), tx.Bucket(schema.AuthUsers.Name())
	if auth == nil || all == nil || !slices.Equal(auth.Get(schema.AuthEnabledKeyName), []byte{1}) {
		return nil, nil
	}
	found := users{}
	return found, all.ForEach(func(name, value []byte) error {
		u := new(authpb.User)
		if err := proto.Unmarshal(value, u); err != nil {
			return fmt.Errorf("%w: decoding a user: %w", ErrDamaged, err)
		}
		found[string(name)] = u
		return nil
	})
}

// Admits says why an etcd on this database would not give the login the root role, or returns nil.
func (c Contents) Admits(l Login) error {
	if c.users == nil {
		return nil
	}
	name := cmp.Or(l.User, l.CommonName)
	switch u := c.users[name]; {
	case name == "":
		return errors.New("authentication is enabled, and the agents have no --etcd-user")
	case u == nil:
		return fmt.Errorf("user %q does not exist", name)
	case l.User != "" && bcrypt.CompareHashAndPassword(u.Password, []byte(l.Password)) != nil:
		return fmt.Errorf("user %q has another password", name)
	case !slices.Contains(u.Roles, "root"):
		return fmt.Errorf("user %q lacks the root role", name)
	}
	return nil
}
