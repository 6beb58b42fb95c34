package supervisor

import (
	"context"
	"net"
	"net/url"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/local"
)

// Launcher starts and finds the etcd processes of this machine. dir is quorate's data directory,
// and etcdDir is etcd's.
type Launcher interface {
	// Launch starts an etcd that outlives the agent.
	Launch(dir string, bin etcd.Binary, args, env []string) (node.Process, error)
	// Adopt returns the etcd that runs on the data, or nil, and records it for the next agent.
	Adopt(dir, etcdDir string) (node.Process, error)
	// Find is Adopt without the record.
	Find(dir, etcdDir string) (node.Process, error)
	// Listens reports whether anything accepts connections at a URL of this machine.
	Listens(ctx context.Context, url string) bool
}

// system is the Launcher of the operating system's processes.
type system struct{ host local.Host }

func (system) Launch(dir string, bin etcd.Binary, args, env []string) (node.Process, error) {
	p, err := etcd.Launch(dir, bin, args, env)
	return ifFound(p, true, err)
}

func (system) Adopt(dir, etcdDir string) (node.Process, error) {
	return ifFound(etcd.Adopt(dir, etcdDir))
}

func (system) Find(dir, etcdDir string) (node.Process, error) {
	return ifFound(etcd.Find(dir, etcdDir))
}

// ifFound keeps a nil pointer out of the interface.
func ifFound(p *etcd.Process, found bool, err error) (node.Process, error) {
	if err != nil || !found {
		return nil, err
	}
	return p, nil
}

func (s system) Listens(ctx context.Context, at string) bool {
	if u, err := url.Parse(at); err == nil {
		at = u.Host
	}
	conn, err := s.host.Dial(ctx, &net.Dialer{Timeout: 500 * time.Millisecond}, "tcp", at)
	if err == nil {
		conn.Close()
	}
	return err == nil
}
