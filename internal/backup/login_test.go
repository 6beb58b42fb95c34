package backup

import (
	"fmt"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"
)

func bcryptOf(password string) []byte {
	hash, _ := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	return hash
}

func TestLockedOut(t *testing.T) {
	hash := bcryptOf("secret")
	all := Users{"root": {Password: hash, Roles: []string{"root"}}, "app": {Password: hash}, "node": {Roles: []string{"root"}}}
	for login, want := range map[Login]string{
		{User: "root", Password: "secret"}:                  "",
		{CommonName: "node"}:                                "",
		{User: "root", Password: "new", CommonName: "node"}: `user "root" has another password`,
		{User: "app", Password: "secret"}:                   `user "app" lacks the root role`,
		{User: "later", Password: "secret"}:                 `user "later" does not exist`,
		{CommonName: "other"}:                               `user "other" does not exist`,
		{}:                                                  "authentication is enabled, and the agents have no --etcd-user",
	} {
		if got := CompareAuth(all, all, &login); got != (OldAuth{LockedOut: want}) || CompareAuth(nil, nil, &login).Refusal() != nil {
			t.Errorf("%s%s: got %+v, want %q; and nothing without authentication", login.User, login.CommonName, got, want)
		}
	}
}

func TestWeakerAuth(t *testing.T) {
	const off, revoked = "authentication is off, so etcd would need no login", `user "%s" has a login that was since changed or deleted`
	root := func() *authpb.User { return &authpb.User{Password: bcryptOf("secret"), Roles: []string{"root"}} }
	same, app, agent := root(), &authpb.User{Password: bcryptOf("old")}, &Login{User: "root", Password: "secret"}
	for name, row := range map[string]struct {
		now, target Users
		login       *Login
		want        string
	}{
		"never enabled":               {login: agent},
		"enabled since":               {now: Users{"root": same}, want: off},
		"enabled, with unknown users": {now: Users{}, want: off},
		"unknown users":               {now: Users{}, target: Users{"root": same, "app": app}, login: agent},
		"disabled since":              {target: Users{"root": same}, login: agent},
		"a user was added":            {now: Users{"root": same, "app": app}, target: Users{"root": same}},
		"a user was deleted":          {now: Users{"root": same}, target: Users{"root": same, "app": app}, want: fmt.Sprintf(revoked, "app")},
		"a password was changed":      {now: Users{"app": {Password: bcryptOf("new")}}, target: Users{"app": app}, want: fmt.Sprintf(revoked, "app")},
		"a right was granted":         {now: Users{"app": {Roles: []string{"a", "b"}}}, target: Users{"app": {Roles: []string{"a"}}}},
		"root was granted":            {now: Users{"app": {Roles: []string{"root"}}}, target: Users{"app": {Roles: []string{"a"}}}},
		"a right was revoked": {now: Users{"app": {Roles: []string{"b"}}}, target: Users{"app": {Roles: []string{"a", "b"}}},
			want: `user "app" has a role or permission that was since revoked`},
		"the agent's was set again":         {now: Users{"root": root()}, target: Users{"root": same}, login: agent},
		"root's was set, and nobody has it": {now: Users{"root": root()}, target: Users{"root": same}, want: fmt.Sprintf(revoked, "root")},
	} {
		if got := CompareAuth(row.now, row.target, row.login); got != (OldAuth{Weaker: row.want}) || (got.Refusal() == nil) != (row.want == "") {
			t.Errorf("%s: got %+v, want %q", name, got, row.want)
		}
	}
}

// TestReadUsers reads a database that is open for writing, with users that fill one page or a tree of three levels.
func TestReadUsers(t *testing.T) {
	for _, n := range []int{0, 1, 100, 20_000} {
		path := filepath.Join(t.TempDir(), "db")
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
		must(t, err)
		defer db.Close()
		must(t, db.Update(func(tx *bbolt.Tx) error {
			auth, _ := tx.CreateBucket(schema.Auth.Name())
			users, _ := tx.CreateBucket(schema.AuthUsers.Name())
			for i := range n {
				user, _ := proto.Marshal(&authpb.User{Password: fmt.Appendf(nil, "%060d", i)})
				must(t, users.Put(fmt.Appendf(nil, "user-%05d", i), user))
			}
			return auth.Put(schema.AuthEnabledKeyName, []byte{byte(min(n, 1))})
		}))
		got, err := ReadUsers(path)
		if err != nil || len(got) != n || (got == nil) != (n == 0) || n > 0 && string(got["user-00000"].Password) != fmt.Sprintf("%060d", 0) {
			t.Errorf("got %d of %d users: %v", len(got), n, err)
		}
	}
	if _, err := ReadUsers(filepath.Join(t.TempDir(), "gone")); err == nil {
		t.Error("a missing database counts as one without authentication")
	}
}
