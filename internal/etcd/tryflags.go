package etcd

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/sys/child"
	"github.com/quorate/quorate/internal/sys/scratch"
)

// tryLimit bounds a trial. An etcd that has not exited by then passes: an election timeout may be long.
const tryLimit = 5 * time.Second

// TryFlags starts an empty etcd with the operator's flags and environment, in a temporary
// directory and on unix sockets, and says why it exits. etcd checks most values only when it starts.
// beside says that this node's etcd runs, and holds the ports that the flags name.
func (b Binary) TryFlags(ctx context.Context, c Config, beside bool) error {
	settings, _ := parseExtra(Free(c.Extra))
	settings = slices.DeleteFunc(settings, func(s Setting) bool { return beside && strings.HasPrefix(s.Flag, "listen-") })
	environ := slices.DeleteFunc(slices.Clone(c.Environ), func(e string) bool { return beside && strings.HasPrefix(e, "ETCD_LISTEN_") })
	if len(settings) == 0 && len(withoutSettings(environ)) == len(Env(environ, nil)) {
		return nil
	}
	dir, err := scratch.Dir("quorate-flags-", c.Scratch)
	if err != nil {
		return nil // which says nothing of the flags
	}
	defer os.RemoveAll(dir)
	const client, peer = "localhost:1", "unix://localhost:2" // files in dir
	args := append(flagArgs(settings), "--name=trial", "--data-dir="+filepath.Join(dir, "data"), "--listen-client-urls=unix://"+client, "--advertise-client-urls=unix://"+client,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=trial="+peer)
	if c.Client.Cert != "" { // for a metrics URL with https
		args = append(args, "--cert-file="+c.Client.Cert, "--key-file="+c.Client.Key)
	}
	ctx, cancel := context.WithTimeout(ctx, tryLimit)
	defer cancel()
	var log bytes.Buffer
	cmd := b.command(ctx, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = dir, Env(environ, args), &log, &log, time.Second
	p, err := child.Start(cmd)
	if err != nil {
		return fmt.Errorf("starting etcd: %w", err)
	}
	go func() {
		untilServes(ctx, filepath.Join(dir, client))
		cancel()
	}()
	if err = p.Wait(); ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("etcd does not start with these flags (%v): %s; correct etcd-flags or the ETCD_ variables", err, lastError(log.Bytes()))
}

// untilServes returns when etcd answers at the socket, or ctx ends.
func untilServes(ctx context.Context, socket string) {
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}}
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://etcd/version", nil)
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		if resp, err := web.Do(req); err == nil {
			resp.Body.Close()
			return
		}
	}
}
