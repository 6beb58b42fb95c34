package backup

import (
	"fmt"
	"testing"

	"golang.org/x/crypto/bcrypt"
)

func TestAdmits(t *testing.T) {
	hash, _ := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	c := Contents{users: users{"root": {Password: hash, Roles: []string{"root"}}, "app": {Password: hash}, "node": {Roles: []string{"root"}}}}
	for login, want := range map[Login]string{
		{User: "root", Password: "secret"}:                  "<nil>",
		{CommonName: "node"}:                                "<nil>",
		{User: "root", Password: "new", CommonName: "node"}: `user "root" has another password`,
		{User: "app", Password: "secret"}:                   `user "app" lacks the root role`,
		{User: "later", Password: "secret"}:                 `user "later" does not exist`,
		{CommonName: "other"}:                               `user "other" does not exist`,
		{}:                                                  "authentication is enabled, and the agents have no --etcd-user",
	} {
		if got := fmt.Sprint(c.Admits(login)); got != want || (Contents{}).Admits(login) != nil {
			t.Errorf("%s%s: got %s, want %s; and nothing without authentication", login.User, login.CommonName, got, want)
		}
	}
}
