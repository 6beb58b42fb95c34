//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// row returns a node's row in the status that the host's agent gives.
func (h *host) row(name string) (control.Status, control.Node, error) {
	s, err := h.status()
	for _, n := range s.Nodes {
		if n.Name == name {
			return s, n, nil
		}
	}
	return s, control.Node{}, errors.Join(err, fmt.Errorf("%s does not list %s", h.name, name))
}

// TestHungDisk: nobody writes, so only the agent's own test write can notice. The built-in etcd
// closes its clients' connections itself; an external one has them closed.
func TestHungDisk(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"built-in": nil, "external": {"--etcd", etcdbin.Etcd(t, etcdbin.V37)}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, flags...)
			a, b, c := r.trio()
			disk := r.mountSlow(a.dataDir())
			startAll(a, b, c)
			r.voters(60*time.Second, "a", "b", "c")
			r.leads(a)
			keepAlive, err := pb.NewLeaseClient(r.client("a").ActiveConnection()).LeaseKeepAlive(t.Context())
			must(t, err)
			failed := make(chan error, 1)
			go func() { _, err := keepAlive.Recv(); failed <- err }()

			disk.hangs.Store(true)
			for _, h := range []*host{a, b} {
				r.eventually(10*time.Second, h.name+" says that a is stalled", func() error {
					s, n, err := h.row("a")
					if err == nil && (s.State == control.Healthy || n.Health != "stalled" || !strings.Contains(n.Stall, "the disk of "+a.dataDir())) {
						err = fmt.Errorf("%s: %+v", s.State, n)
					}
					return err
				})
			}
			if fit, checks, _ := a.examine(); fit || len(checks) != 1 {
				t.Errorf("doctor: %v", checks)
			}
			resp, err := http.Get(a.url(2378) + "/readyz")
			must(t, err)
			resp.Body.Close()
			if m := a.metrics(); resp.StatusCode != http.StatusServiceUnavailable || !strings.Contains(m, "quorate_ready 0") || !strings.Contains(m, "quorate_stalled 1") {
				t.Errorf("/readyz gives %d, or the metrics do not show the stall", resp.StatusCode)
			}
			r.eventually(10*time.Second, "the client of a gets an error", func() error {
				if len(failed) == 0 {
					return errors.New("it waits")
				}
				return nil
			})

			disk.hangs.Store(false)
			r.voters(30*time.Second, "a", "b", "c")
			r.put(r.client("a"), "k", "v")
		})
	}
}

// TestKilledMachine: from the first refused connection on it is unresponsive, and never cut off or well.
func TestKilledMachine(t *testing.T) {
	t.Parallel()
	r, _, _, _ := formed(t)
	leader := r.leader("a", "b", "c")
	dead := r.nodes[r.others(leader, "a", "b", "c")[0]]
	dead.killEtcd()
	dead.crash()
	r.eventually(10*time.Second, "the leader's agent is refused", func() error {
		rep, err := leader.report()
		if err == nil && len(rep.Refusing) == 0 {
			err = errors.New("not yet")
		}
		return err
	})
	for last, i := (time.Time{}), 0; i < 6; i++ {
		last = leader.next(last).At
		if _, n, err := leader.row(dead.name); err != nil || n.Health != "silent" || n.Vouched || strings.HasPrefix(n.Ails, "cut off") {
			t.Fatalf("round %d: %+v, %v", i, n, err)
		}
	}
	leader.statusSays(dead.name + ` +voter +unresponsive`)
}
