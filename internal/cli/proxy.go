package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/proxy"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/tune"
)

// proxyCmd is one local address for a whole cluster.
type proxyCmd struct {
	reach
	nodeFile
	Listen       string `default:"127.0.0.1:23790" placeholder:"HOST:PORT" help:"Loopback address to listen on, without TLS (default ${default})."`
	User         string `key:"etcd-user" placeholder:"USER" help:"If etcd has authentication: any user, for listing the members. Clients use their own credentials."`
	PasswordFile string `key:"etcd-password-file" placeholder:"FILE" help:"File that contains only the user's password."`
	AgentPort    int    `env:"QUORATE_AGENT_PORT" default:"2378" placeholder:"PORT" help:"The agents' port (default ${default}). With an external etcd binary, the proxy asks the agents whether a new cluster ID is a restore of the same cluster."`
}

func (c *proxyCmd) problems(context.Context) []error {
	all := c.reach.problems()
	host, _, err := net.SplitHostPort(c.Listen)
	switch ip := net.ParseIP(host); {
	case err != nil:
		all = append(all, fmt.Errorf("listen: %s: want HOST:PORT", c.Listen))
	case host != "localhost" && (ip == nil || !ip.IsLoopback()):
		// Whoever connects speaks to etcd with our certificate.
		all = append(all, fmt.Errorf("listen: %s: want a loopback address, such as 127.0.0.1:23790", c.Listen))
	}
	if c.AgentPort < 1 || c.AgentPort > 65535 {
		all = append(all, fmt.Errorf("agent-port: %d: want 1 to 65535", c.AgentPort))
	}
	if (c.User == "") != (c.PasswordFile == "") {
		all = append(all, errors.New("user, password-file: want both or none"))
	}
	return all
}

func (c *proxyCmd) Run(ctx context.Context, to streams) error {
	if err := errors.Join(c.problems(ctx)...); err != nil {
		return input.Bad(err)
	}
	if _, err := passwordIn(c.PasswordFile); err != nil {
		return err
	}
	ln, err := (&net.ListenConfig{}).Listen(ctx, "tcp", c.Listen)
	if err != nil {
		return input.Bad(fmt.Errorf("listen: %w", err))
	}
	log := slog.New(slog.NewTextHandler(to.err, nil))
	log.Info("proxying to etcd", "listen", ln.Addr().String(), "endpoints", c.Endpoints)
	go tune.GC{Small: 100, Large: 100, Spare: 16 << 20}.Pace(ctx)
	return proxy.Serve(ctx, ln, proxy.Options{Endpoints: c.Endpoints, Secure: c.secure(), TLS: c.secureHTTP(), AgentPort: c.AgentPort, Log: log,
		Member: func(at string) proxy.Member {
			return etcd.Dial(at, c.etcdFiles(), etcd.Credentials{User: c.User, Password: func() (string, error) { return passwordIn(c.PasswordFile) }})
		}})
}

// secureHTTP gives the TLS configuration of HTTP connections to a host; nil: they are plain text.
func (c *proxyCmd) secureHTTP() func(host string) *tls.Config {
	if c.secure() == nil {
		return nil
	}
	return func(host string) *tls.Config {
		files := c.files()
		files.ServerName = host
		return files.Client()
	}
}
