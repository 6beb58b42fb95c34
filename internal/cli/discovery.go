package cli

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/internal/peers/discovery"
	"github.com/quorate/quorate/internal/sys/input"
)

// discoveryCmd is about discovery registries in another etcd.
type discoveryCmd struct {
	New discoveryNewCmd `cmd:"" help:"Create a discovery token in another etcd, and print it as a value for --peers."`
}

// discoveryNewCmd makes a token.
type discoveryNewCmd struct {
	report
	Size         int      `default:"3" placeholder:"N" help:"Number of initial members (default ${default}); more may join later."`
	Endpoints    []string `required:"" placeholder:"HOST:PORT,…" help:"The etcd that holds the registry; any version with the v3 API."`
	TLS          bool     `name:"tls" help:"Use TLS with the system's CAs."`
	CACert       string   `name:"cacert" placeholder:"FILE" help:"PEM file of that etcd's CAs. File paths become part of the output, so they must be the same on every node."`
	Cert         string   `placeholder:"FILE" help:"PEM client certificate for that etcd."`
	Key          string   `placeholder:"FILE" help:"PEM key of --cert."`
	User         string   `placeholder:"USER" help:"User of that etcd who may read and write /_etcd/registry/."`
	PasswordFile string   `placeholder:"FILE" help:"File that contains only the user's password."`
}

func (c *discoveryNewCmd) Run(ctx context.Context, to streams) error {
	hosts, problems := c.hosts()
	if c.Size < 1 {
		problems = append(problems, fmt.Errorf("size: %d: want a number, 1 or more", c.Size))
	}
	if (c.User == "") != (c.PasswordFile == "") {
		problems = append(problems, errors.New("user: want --user and --password-file together"))
	}
	if (c.Cert == "") != (c.Key == "") {
		problems = append(problems, errors.New("cert: want --cert and --key together"))
	}
	if err := errors.Join(append(problems, c.absolute())...); err != nil {
		return input.Bad(err)
	}
	source, err := discovery.New(ctx, "etcd://"+strings.Join(hosts, ",")+c.options(), c.Size)
	switch {
	case err != nil:
	case c.Output == "json":
		err = writeJSON(to.out, map[string]any{"peers": source, "size": c.Size})
	default:
		_, err = fmt.Fprintln(to.out, source)
	}
	return err
}

// hosts are the endpoints as the source takes them.
func (c *discoveryNewCmd) hosts() (hosts []string, problems []error) {
	if len(c.Endpoints) == 0 {
		problems = append(problems, errors.New("endpoints: empty: want HOST:PORT"))
	}
	for _, e := range c.Endpoints {
		scheme, host, ok := strings.Cut(e, "://") // as etcdctl takes it
		if !ok {
			scheme, host = "http", e
		}
		host = strings.TrimSuffix(host, "/")
		switch err := discovery.CheckEndpoint(host); {
		case err != nil:
			problems = append(problems, fmt.Errorf("endpoints: %w", err))
		case scheme == "https" && !c.TLS && c.CACert == "" && c.Cert == "":
			problems = append(problems, fmt.Errorf("endpoints: %s: want --tls or --cacert with https", e))
		case scheme != "http" && scheme != "https":
			problems = append(problems, fmt.Errorf("endpoints: %s: want HOST:PORT", e))
		}
		hosts = append(hosts, host)
	}
	return hosts, problems
}

// absolute makes paths mean the same wherever the source is used.
func (c *discoveryNewCmd) absolute() error {
	for _, path := range []*string{&c.CACert, &c.Cert, &c.Key, &c.PasswordFile} {
		if *path == "" {
			continue
		}
		found, err := filepath.Abs(*path)
		if err != nil {
			return err
		}
		*path = found
	}
	return nil
}

// options are how to connect, as the source takes them.
func (c *discoveryNewCmd) options() string {
	q := url.Values{}
	for key, value := range map[string]string{"cacert": c.CACert, "cert": c.Cert, "key": c.Key, "user": c.User, "password-file": c.PasswordFile} {
		if value != "" {
			q.Set(key, value)
		}
	}
	if c.TLS {
		q.Set("tls", "true")
	}
	if len(q) == 0 {
		return ""
	}
	return "?" + q.Encode()
}
