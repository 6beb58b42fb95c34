package builtin

import (
	"context"
	"encoding/json"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/etcd/gate"
)

const passwordQuestion = "set-password"

// login has bytes, because JSON would change a string that is not UTF-8.
type login struct{ User, Password []byte }

// SetPassword has the built-in etcd on quorate's data directory dir change a user's password, without
// a login. Only root and etcd's own user can open the socket, and they can already replace its data.
func SetPassword(ctx context.Context, dir, user, password string) error {
	request, _ := json.Marshal(login{[]byte(user), []byte(password)}) // bytes always encode
	var failure string
	if err := gate.Ask(ctx, dir, passwordQuestion+" "+string(request), &failure); err != nil || failure == "" {
		return err
	}
	return errors.New(failure)
}

// setPassword proposes the change as etcd's root, and returns the text of its error, or "".
func (g *gated) setPassword(argument string) any {
	var l login
	if json.Unmarshal([]byte(argument), &l) != nil || len(l.Password) == 0 {
		return "the request has no password"
	}
	server, user := g.etcd.Server, string(l.User)
	ctx, cancel := context.WithTimeout(g.ctx, 3*server.Cfg.ReqTimeout())
	defer cancel()
	_, err := server.UserChangePassword(server.AuthStore().WithRoot(ctx), &pb.AuthUserChangePasswordRequest{Name: user, Password: string(l.Password)})
	if err == nil && server.AuthStore().IsAuthEnabled() { // etcd ignores the change for a user with --no-password
		_, err = server.AuthStore().CheckPassword(user, string(l.Password))
	}
	if err != nil {
		return err.Error()
	}
	g.log.Warn("quorate set-password has changed a user's password", zap.String("user-name", user))
	return ""
}
