package backup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Login is how an agent identifies itself to etcd. Without a User, etcd takes the common name
// of a client certificate that it has verified.
type Login struct {
	User, Password string
	CommonName     string
}

// Users are those of a database that has authentication enabled. nil says that it is off.
// Each role but root is replaced by its permissions, so that Roles says what a user may do.
type Users map[string]*authpb.User

// ReadUsers reads a database, which an etcd may have open.
func ReadUsers(db string) (Users, error) {
	auth, err := locate.ReadBucket(db, schema.Auth.String())
	if string(auth[string(schema.AuthEnabledKeyName)]) != "\x01" {
		return nil, err
	}
	all, err := locate.ReadBucket(db, schema.AuthUsers.String())
	roles, unread := locate.ReadBucket(db, schema.AuthRoles.String())
	rights := map[string][]string{"root": {"root"}}
	for name, value := range roles {
		var role authpb.Role
		err = cmp.Or(err, proto.Unmarshal(value, &role))
		for _, p := range role.KeyPermission {
			rights[name] = append(rights[name], fmt.Sprintf("%s %q %q", p.PermType, p.Key, p.RangeEnd))
		}
	}
	found := Users{}
	for name, value := range all {
		u := new(authpb.User)
		err = cmp.Or(err, proto.Unmarshal(value, u))
		found[name], u.Roles = u, slices.Concat(slice.Map(u.Roles, func(role string) []string { return rights[role] })...)
	}
	return found, cmp.Or(err, unread)
}

// OldAuth says what needs the owner's consent when etcd goes back to an earlier state, by a rewind or
// by a restore in place. Each field completes "at the target, …", or is empty.
type OldAuth struct {
	LockedOut string // why etcd would reject the agents
	Weaker    string // why it would accept a client that it rejects now
}

// CompareAuth compares etcd's users now and at the target. An empty now stands for authentication with
// unknown users. login is the agents', or nil if that is unknown.
func CompareAuth(now, target Users, login *Login) (old OldAuth) {
	if target == nil {
		if now != nil {
			old.Weaker = "authentication is off, so etcd would need no login"
		}
		return old
	}
	if login != nil {
		if err := target.admits(*login); err != nil {
			old.LockedOut = err.Error()
		}
	}
	for _, name := range slices.Sorted(maps.Keys(target)) {
		isChecked := login != nil && login.User == name // by the password itself, whose hash is new each time that it is set
		isRevoked := now[name] == nil || !bytes.Equal(target[name].Password, now[name].Password)
		if len(now) > 0 && isRevoked && !isChecked {
			old.Weaker = fmt.Sprintf("user %q has a login that was since changed or deleted", name)
		}
		isLost := func(right string) bool { return !slices.Contains(now[name].Roles, right) }
		if now[name] != nil && isLost("root") && slices.ContainsFunc(target[name].Roles, isLost) {
			old.Weaker = fmt.Sprintf("user %q has a role or permission that was since revoked", name)
		}
	}
	return old
}

// Refusal is nil if nothing needs consent.
func (o OldAuth) Refusal() error {
	const choice = "Nothing was changed. Choose another target, or add --allow-old-auth"
	switch {
	case o.LockedOut != "":
		return fmt.Errorf("the agents could not log in to etcd: at the target, %s. %s and then give every agent the login that was valid at the target", o.LockedOut, choice)
	case o.Weaker != "":
		return fmt.Errorf("at the target, %s. %s and then protect etcd again", o.Weaker, choice)
	}
	return nil
}

// admits says why etcd would not give the login the root role, or returns nil.
func (all Users) admits(l Login) error {
	name := cmp.Or(l.User, l.CommonName)
	switch u := all[name]; {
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
