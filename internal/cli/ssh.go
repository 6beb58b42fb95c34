package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/deploy/bundle"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/deploy/hosts/deploy"
	"github.com/quorate/quorate/internal/deploy/hosts/probe"
	"github.com/quorate/quorate/internal/deploy/hosts/ssh"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/input"
)

// sshCmd is about machines that can only be reached by SSH.
type sshCmd struct {
	Deploy  sshDeployCmd  `cmd:"" help:"Check the hosts, install or update quorate, and wait until every host is a voter."`
	Status  sshStatusCmd  `cmd:"" help:"Show the cluster's health through SSH. Exit code: 0 healthy, 1 degraded, 2 no quorum."`
	Destroy sshDestroyCmd `cmd:"" help:"Uninstall quorate from hosts. If other members remain, these leave the cluster first. Data is kept unless --data is given."`
	Probe   sshProbeCmd   "cmd:\"\" hidden:\"\" help:\"What `ssh deploy` runs on a host to measure it.\""
	Check   sshCheckCmd   "cmd:\"\" hidden:\"\" help:\"What `ssh deploy` runs on a host to make the start-up checks.\""
}

// sshProbeCmd measures the host that it runs on.
type sshProbeCmd struct{}

func (sshProbeCmd) Run(ctx context.Context, to streams) error {
	return probe.Run(ctx, os.Stdin, to.out)
}

// sshHosts is which hosts, and how to get there.
type sshHosts struct {
	Hosts     []string `group:"Hosts" required:"" placeholder:"NAME=ADDRESS" help:"The hosts: a=10.0.0.1,b=10.0.0.2,c=10.0.0.3. ADDRESS is where nodes and clients reach the host; NAME=ADDRESS@DESTINATION sets a different SSH destination. ssh_config aliases work."`
	User      string   `group:"Hosts" placeholder:"USER" help:"SSH user: root, or a user with passwordless sudo. Default: from ssh_config."`
	Identity  string   `group:"Hosts" placeholder:"FILE" help:"SSH private key. Default: from ssh_config or ssh-agent."`
	Jump      string   `group:"Hosts" placeholder:"HOST" help:"Jump hosts, as [USER@]HOST[:PORT], separated by commas. Default: ProxyJump in ssh_config."`
	Port      int      `group:"Hosts" placeholder:"PORT" help:"SSH port. Default: from ssh_config, else 22."`
	AcceptNew bool     `group:"Hosts" help:"Add unknown host keys to known_hosts. A changed key is always refused."`
	SSHConfig string   `group:"Hosts" name:"ssh-config" placeholder:"FILE" help:"ssh_config to read instead of the usual ones."`
}

func (s sshHosts) options() ssh.Options {
	return ssh.Options{User: s.User, Identity: s.Identity, Jump: s.Jump, Port: s.Port, ConfigFile: s.SSHConfig, AcceptNew: s.AcceptNew}
}

// parse is the hosts, their addresses as ssh_config knows them where an alias
// was given.
func (s sshHosts) parse(ctx context.Context) ([]hosts.Host, []error) {
	all, err := hosts.Parse(s.Hosts)
	var problems []error
	if err != nil {
		problems = append(problems, input.Field("hosts", err))
	}
	if s.Port < 0 || s.Port > 65535 {
		problems = append(problems, fmt.Errorf("port: %d: want 1 to 65535", s.Port))
	}
	for _, f := range []bundle.KeyedPath{{Key: "identity", Path: s.Identity}, {Key: "ssh-config", Path: s.SSHConfig}} {
		if _, err := os.Stat(f.Path); err != nil && f.Path != "" {
			problems = append(problems, fmt.Errorf("%s: %w", f.Key, err))
		}
	}
	for i, h := range all {
		if !h.Aliased || len(problems) > 0 {
			continue
		}
		if address, err := ssh.Resolve(ctx, s.options(), h.Dest); err != nil {
			problems = append(problems, err)
		} else {
			all[i].Address = address
		}
	}
	return all, problems
}

// connect opens a connection to every host at once: all, or none and every
// problem. The function ends them.
func (s sshHosts) connect(ctx context.Context, all []hosts.Host) ([]*deploy.Node, func(), error) {
	nodes, end, errs := s.reach(ctx, all, func() {})
	if err := errors.Join(errs...); err != nil {
		end()
		return nil, nil, err
	}
	return nodes, end, nil
}

// reach opens a connection to every host at once, and says of each that it does
// not reach why. It calls one for each that it does. The function ends them.
func (s sshHosts) reach(ctx context.Context, all []hosts.Host, one func()) ([]*deploy.Node, func(), []error) {
	conns, errs := async.Try(all, func(h hosts.Host) (*ssh.Conn, error) {
		conn, err := ssh.Open(ctx, s.options(), h.Dest)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", h.Name, err)
		}
		one()
		return conn, nil
	})
	var nodes []*deploy.Node
	for i, c := range conns {
		if c != nil {
			nodes = append(nodes, &deploy.Node{Host: all[i], Machine: c})
		}
	}
	end := func() {
		for _, c := range conns {
			if c != nil {
				c.Close()
			}
		}
	}
	return nodes, end, slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

// teller prints progress, one line an event, with the time since the start.
func teller(out io.Writer) func(host, line string) {
	var mu sync.Mutex
	began := time.Now()
	return func(host, line string) {
		mu.Lock()
		defer mu.Unlock()
		if host != "" {
			line = host + ": " + line
		}
		fmt.Fprintf(out, "%6.1fs  %s\n", time.Since(began).Seconds(), line)
	}
}
