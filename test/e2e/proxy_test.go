//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/process"
	"github.com/quorate/quorate/internal/testutil/tier"
)

// startProxy runs `quorate proxy` for the cluster that these endpoints are of, and
// gives its address.
func (r *rig) startProxy(more ...string) string {
	r.t.Helper()
	at := r.net + ".20:23790"
	ctx, end := context.WithCancel(context.Background())
	cmd := r.command(ctx, append([]string{"proxy", "--listen", at}, more...)...)
	must(r.t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	r.t.Cleanup(func() {
		end()
		if err := <-ended; err != nil && r.t.Failed() {
			r.t.Logf("the proxy: %v\n%s", err, cmd.Stderr)
		}
	})
	return at
}

// dial is a client that knows one address, in plain text.
func (r *rig) dial(at string) *clientv3.Client {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{at}, Logger: zap.NewNop()})
	must(r.t, err)
	r.t.Cleanup(func() { c.Close() })
	return c
}

// TestProxy: clients that know one address alone feel nothing of a roll of all
// members, of which the proxy was told one.
func TestProxy(t *testing.T) {
	t.Parallel()
	r := rolling(t)
	at := r.startProxy("--endpoints", r.nodes["a"].addr+":2379")
	f := startTraffic(t, 200, 20, nil, at)
	for range tier.Pick(1, 20) {
		r.rollByHand()
	}
	f.mustHaveServed(200)
}

// TestProxyFollows: when every machine that it was told of is gone, and the leader was
// killed, it serves on by those that have come; what goes on at a dead member goes on
// at another.
func TestProxyFollows(t *testing.T) {
	t.Parallel()
	r := rolling(t)
	c := r.dial(r.startProxy("--endpoints", r.nodes["a"].addr+":2379"))
	r.put(c, "k", "0")
	events := c.Watch(t.Context(), "k")
	r.machine("d", 14).start()
	r.list("b", "c", "d")
	r.nodes["a"].wipe()
	r.voters(time.Minute, "b", "c", "d")
	delete(r.nodes, "a")
	r.put(c, "k", "1")
	r.leader("b", "c", "d").killEtcd()
	r.put(c, "k", "2")
	r.wantValue(c, "k", "2")
	for last := ""; last != "2"; {
		select {
		case got := <-events:
			if got.Err() != nil {
				t.Fatal(got.Err())
			}
			for _, e := range got.Events {
				last = string(e.Kv.Value)
			}
		case <-time.After(time.Minute):
			t.Fatalf("the watch has seen %q and no more", last)
		}
	}
}

// watchers is how many each etcd has.
func (r *rig) watchers() map[string]int {
	r.t.Helper()
	all := map[string]int{}
	for name, h := range r.nodes {
		resp, err := http.Get(h.url(2379) + "/metrics")
		must(r.t, err)
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		must(r.t, err)
		_, rest, _ := strings.Cut(string(text), "\netcd_debugging_mvcc_watcher_total ")
		var n int
		_, err = fmt.Sscan(rest, &n)
		must(r.t, err)
		all[name] = n
	}
	return all
}

// TestProxyPaused: reads and watches do not stay with a member that is paused, until gRPC
// finds out by itself: that takes thirteen seconds.
func TestProxyPaused(t *testing.T) {
	t.Parallel()
	const limit = 10 * time.Second
	r := rolling(t)
	c := r.dial(r.startProxy("--endpoints", r.nodes["a"].addr+":2379"))
	r.put(c, "k", "0")
	before, seen := r.watchers(), []clientv3.WatchChan(nil)
	r.eventually(20*time.Second, "each member has a watch", func() error {
		w := r.dial(c.Endpoints()[0]).Watch(t.Context(), "k", clientv3.WithCreatedNotify())
		if got := <-w; !got.Created {
			t.Fatal(got.Err())
		}
		seen = append(seen, w)
		for name, n := range r.watchers() {
			if n <= before[name] {
				return fmt.Errorf("%s has none", name)
			}
		}
		return nil
	})
	leader := r.leader("a", "b", "c").name
	for _, h := range r.nodes {
		if h.name != leader {
			defer h.pauseEtcd()()
			break
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	for range 20 {
		if _, err := c.Get(ctx, "k"); err != nil {
			t.Fatalf("a read: %v", err)
		}
	}
	r.put(c, "k", "1")
	for i := range seen {
		for value := ""; value != "1"; { // of a member that was behind a watch shows the first value, too
			select {
			case got := <-seen[i]:
				if got.IsProgressNotify() {
					continue
				}
				if got.Err() != nil || len(got.Events) == 0 {
					t.Fatalf("watch %d: %v, %v", i, got.Events, got.Err())
				}
				value = string(got.Events[len(got.Events)-1].Kv.Value)
			case <-ctx.Done():
				t.Fatalf("watch %d stays with the paused member", i)
			}
		}
	}
}

// TestProxyByTLS: etcd stops in another way where it serves gRPC below an HTTP server.
func TestProxyByTLS(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	p := newPlain(t, plainWay{moves: true, holds: true, ca: ca})
	at := newRig(t).startProxy(p.reach()...)
	f := startTraffic(t, 200, 20, nil, at)
	for range tier.Pick(1, 20) {
		p.roll()
	}
	f.mustHaveServed(200)
}

// aloneAt starts a cluster of one at an address.
func (r *rig) aloneAt(addr, token string) *os.Process {
	r.t.Helper()
	client, peer := "http://"+addr+":2379", "http://"+addr+":2380"
	return process.Start(r.t, program, "etcd", "--name", token, "--data-dir", filepath.Join(r.dir, token), "--initial-cluster-token", token, "--initial-cluster", token+"="+peer,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--listen-client-urls", client, "--advertise-client-urls", client)
}

// clusterAt waits for an etcd, and gives its cluster's id.
func (r *rig) clusterAt(addr string) (id cluster.ClusterID) {
	r.t.Helper()
	c := r.dial(addr + ":2379")
	r.eventually(time.Minute, "an etcd at "+addr, func() error {
		ctx, cancel := context.WithTimeout(r.t.Context(), 5*time.Second)
		defer cancel()
		got, err := c.Get(ctx, "k")
		if err == nil {
			id = cluster.ClusterID(got.Header.ClusterId)
		}
		return err
	})
	return id
}

// refuses waits until the client is told all of this, and never served.
func (r *rig) refuses(c *clientv3.Client, why ...string) {
	r.t.Helper()
	r.eventually(time.Minute, fmt.Sprint("a put is refused: ", why), func() error {
		ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Second)
		defer cancel()
		_, err := c.Put(ctx, "k", "nobody's")
		if err == nil {
			r.t.Fatal("it is served")
		}
		for _, w := range why {
			if !strings.Contains(err.Error(), w) {
				return err
			}
		}
		return nil
	})
}

// TestProxyOneCluster: of two clusters it does not choose, and whom it has served it never
// leaves for another one that has come to the same address.
func TestProxyOneCluster(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b := r.net+".11", r.net+".12"
	first, other := r.aloneAt(a, "first"), r.aloneAt(b, "other")
	ids := []string{r.clusterAt(a).String(), r.clusterAt(b).String()}
	c := r.dial(r.startProxy("--endpoints", a+":2379,"+b+":2379"))
	r.refuses(c, "it belongs to cluster "+ids[0], "it belongs to cluster "+ids[1])
	must(t, other.Kill())
	r.put(c, "k", "1")
	must(t, first.Kill())
	r.eventually(20*time.Second, "the first has ended", func() error {
		if conn, err := net.Dial("tcp", a+":2380"); err == nil {
			return errors.Join(conn.Close(), errors.New("it listens"))
		}
		return nil
	})
	r.aloneAt(a, "second")
	r.refuses(c, "it belongs to cluster "+r.clusterAt(a).String(), "this proxy serves cluster "+ids[0])
	got, err := r.dial(a+":2379").Get(t.Context(), "k")
	must(t, err)
	if len(got.Kvs) != 0 {
		t.Errorf("two clusters: the other one has been given %v", got.Kvs)
	}
}

// TestProxyUsers: where etcd tells its members to users alone, the proxy is one.
func TestProxyUsers(t *testing.T) {
	t.Parallel()
	p, r := newPlain(t, plainWay{}), newRig(t)
	file := filepath.Join(r.dir, "password")
	must(t, os.WriteFile(file, []byte("secret\n"), 0o600))
	root := r.dial(p.hosts[0] + ":2379")
	for _, do := range []func() error{
		func() error { _, err := root.UserAdd(t.Context(), "root", "secret"); return err },
		func() error { _, err := root.UserGrantRole(t.Context(), "root", "root"); return err },
		func() error { _, err := root.UserAdd(t.Context(), "proxy", "secret"); return err },
		func() error { _, err := root.AuthEnable(t.Context()); return err },
	} {
		must(t, do())
	}
	at := r.startProxy("--endpoints", p.hosts[0]+":2379", "--user", "proxy", "--password-file", file)
	var c *clientv3.Client
	r.eventually(time.Minute, "a client logs in", func() (err error) {
		c, err = clientv3.New(clientv3.Config{Endpoints: []string{at}, Username: "root", Password: "secret", DialTimeout: 10 * time.Second, Logger: zap.NewNop()})
		return err
	})
	defer c.Close()
	r.put(c, "k", "1")
	must(t, p.procs[p.hosts[0]].Process.Kill()) // the others it has heard of
	r.put(c, "k", "2")
	r.wantValue(c, "k", "2")
}

// TestProxyInput: what is wrong is said by its key.
func TestProxyInput(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for want, args := range map[string][]string{
		"listen: 0.0.0.0:23790: want a loopback address":           {"--listen", "0.0.0.0:23790"},
		"listen: 23790: want HOST:PORT":                            {"--listen", "23790"},
		"endpoints: ftp://a: want HOST:PORT":                       {"--endpoints", "ftp://a"},
		"endpoints: host: want HOST:PORT":                          {"--endpoints", "host"},
		"endpoints: want HOST:PORT, without a user":                {"--endpoints", "u:secret@host:1"},
		"endpoints: http://a:1: want https:// for all or for none": {"--endpoints", "http://a:1,https://b:1"},
		"cacert: ":                    {"--cacert", "/no/such"},
		"cert: want --cert and --key": {"--cert", "/no/such"},
		"user, password-file: want":   {"--user", "u"},
		"password-file: ":             {"--user", "u", "--password-file", "/no/such"},
	} {
		if _, said, code := r.quorate(append([]string{"proxy"}, args...)...); code != 2 || !strings.Contains(said, want) {
			t.Errorf("%v: exit code %d, want %q: %s", args, code, want, said)
		}
	}
}

// TestProxyAlone: with no member that serves, a client hears so within its time, with the
// reason, in a way that it may try again.
func TestProxyAlone(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	c := r.dial(r.startProxy("--endpoints", r.net+".11:2379"))
	r.eventually(30*time.Second, "the proxy says that nobody serves", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
		defer cancel()
		if _, err := c.Put(ctx, "k", "v"); err == nil || !strings.Contains(err.Error(), "no member is available") || !strings.Contains(err.Error(), "connection refused") {
			return fmt.Errorf("it answers %w", err)
		}
		return nil
	})
}

// reach are the flags by which a command reaches it under TLS.
func (p *plain) reach() []string {
	ca := p.way.ca
	return []string{"--endpoints", strings.Join(p.hosts, ":2379,") + ":2379", "--cacert", ca.file("ca"), "--cert", ca.file("client"), "--key", ca.file("client-key")}
}

// TestReachByTLS: the members of a cluster that wants certificates are known by their
// addresses, as a rule: to the proxy, and to an import.
func TestReachByTLS(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	p := newPlain(t, plainWay{ca: ca})
	r := newRig(t)
	tls := p.reach()
	old := filepath.Join(t.TempDir(), "backup.json")
	must(t, os.WriteFile(old, []byte(`{"key":"/old","value":"one"}`+"\n"), 0o600))
	r.does(append([]string{"backup", "import", old}, tls...)...)
	c := r.dial(r.startProxy(tls...))
	r.wantValue(c, "/old", "one")
	r.jsonSays(c.Endpoints()[0], "kv/range", "", `{"key":"L29sZA=="}`, "b25l")
}
