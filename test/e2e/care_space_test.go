//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestFillToQuota: clients overwrite keys until etcd takes no more writes, long before
// --compaction-keep has passed. What was overwritten is forgotten all the same, the
// members defragment, and the alarm goes: writes are blocked for as long as that takes.
func TestFillToQuota(t *testing.T) {
	t.Parallel()
	for name, etcd := range map[string][]string{
		"that etcd tells":        nil,
		"that etcd tells nobody": {"--etcd", etcdbin.Etcd(t, etcdbin.V35)},
	} {
		t.Run(name, func(t *testing.T) { t.Parallel(); fillToQuota(t, etcd...) })
	}
}

func fillToQuota(t *testing.T, flags ...string) {
	r, _, _, _ := formed(t, append(flags, "--", "--quota-backend-bytes=33554432")...)
	c := r.client("a", "b", "c")
	for i := range 72 { // 18 MiB
		r.eventually(time.Minute, "a write", func() error { return putMany(context.Background(), c, fmt.Sprint("used", i)) })
	}
	for again := 0; r.counted(agentPort, compactedAll) == 0; again++ {
		if again == 5 { // gaps in the databases may be room enough at first
			t.Fatal("the quota is full again and again, and nothing is forgotten")
		}
		before, decided := r.freeing(), r.relieving()
		refused := r.fillsUp(c)
		t.Logf("blocked for %s", time.Since(refused).Round(10*time.Millisecond))
		leaders := 0 // a new leader's agent begins anew
		for name, steps := range r.relieving() {
			if steps > decided[name] {
				leaders++
			}
		}
		for work, times := range r.freeing() {
			if n := times - before[work]; n > leaders {
				t.Errorf("%s: %d times while writes were blocked, want %d at most", work, n, leaders)
			}
		}
	}
	r.eventually(30*time.Second, "no alarm stands", func() error {
		yes, err := r.alarmStands(c)
		if yes {
			err = errors.New("one does")
		}
		return err
	})
}

// The ports that serve metrics, and samples that count work on free space.
const (
	agentPort, etcdPort = 2378, 2379

	compactedAll = `quorate_decisions_total{code="nospace_compact_all"`
	disarmed     = `quorate_steps_total{step="DisarmAlarm"}`
)

// freeing is how often each member's etcd has compacted and defragmented, by its own metrics.
// One cycle has each at most once.
func (r *rig) freeing() map[string]int {
	times := map[string]int{}
	for _, h := range r.nodes {
		times[h.name+" compacted"] = h.counted(etcdPort, "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count")
		times[h.name+" defragmented"] = h.counted(etcdPort, "etcd_disk_backend_defrag_duration_seconds_count")
	}
	return times
}

// relieving is how many compactions and defragmentations each agent has started.
func (r *rig) relieving() map[string]int {
	steps := map[string]int{}
	for _, h := range r.nodes {
		steps[h.name] = h.counted(agentPort, `quorate_steps_total{step="Compact"}`, `quorate_steps_total{step="Defragment"}`)
	}
	return steps
}

func (r *rig) counted(port int, prefix string) (n int) {
	for _, h := range r.nodes {
		n += h.counted(port, prefix)
	}
	return n
}

const etcdStarts = `quorate_steps_total{step="StartEtcd"}`

// counted adds up the samples that begin with a prefix. etcd's must exist; an agent's appear with their first use.
func (h *host) counted(port int, prefixes ...string) (n int) {
	h.r.t.Helper()
	var text []byte
	h.r.eventually(30*time.Second, "metrics of "+h.name, func() error {
		resp, err := h.get(port, "/metrics")
		if err == nil {
			defer resp.Body.Close()
			text, err = io.ReadAll(resp.Body)
		}
		return err
	})
	for _, prefix := range prefixes {
		samples := regexp.MustCompile(`(?m)^`+regexp.QuoteMeta(prefix)+`.* (\d+)$`).FindAllSubmatch(text, -1)
		if len(samples) == 0 && port == etcdPort {
			h.r.t.Fatalf("the etcd of %s has no metric %s", h.name, prefix)
		}
		for _, sample := range samples {
			n += parsed[int](h.r.t, string(sample[1]))
		}
	}
	return n
}

// hasDecided reports that the agent has had a decision code since it started.
func (h *host) hasDecided(code string) bool {
	return h.counted(agentPort, `quorate_decisions_total{code="`+code+`"`) > 0
}

// fillsUp overwrites keys until there is no space, and goes on until a write is taken
// again. It gives when the first one was refused.
func (r *rig) fillsUp(c *clientv3.Client) time.Time {
	r.t.Helper()
	lifted := r.counted(agentPort, disarmed)
	load := overwrite(r.t, c, mostOverwritten)
	r.advances(time.Minute, "the quota is full", load.filled)
	load.work.Wait()
	r.eventually(30*time.Second, "a write is taken again", func() error { return putMany(context.Background(), c, "after") })
	r.eventually(30*time.Second, "an alarm has been lifted", func() error {
		if r.counted(agentPort, disarmed) == lifted {
			return errors.New("none was")
		}
		return nil
	})
	return load.refused
}

func (r *rig) alarmStands(c *clientv3.Client) (bool, error) {
	ctx, cancel := brief()
	defer cancel()
	list, err := c.AlarmList(ctx)
	return err == nil && len(list.Alarms) > 0, err
}

// mostOverwritten is many times what a quota of 32 MiB takes.
const mostOverwritten = 2000

// overwriting is four writers, each on keys of its own, until one is refused for
// lack of space.
type overwriting struct {
	work sync.WaitGroup
	most int // writes: there is something wrong with a quota that they do not fill

	mu      sync.Mutex
	taken   int // writes
	full    bool
	refused time.Time // the first
}

func overwrite(t testing.TB, c *clientv3.Client, most int) *overwriting {
	o := &overwriting{most: most}
	ctx, stop := context.WithCancel(context.Background())
	t.Cleanup(func() { stop(); o.work.Wait() })
	for w := range 4 {
		o.work.Go(func() {
			for ctx.Err() == nil && o.goesOn() {
				o.note(putMany(ctx, c, fmt.Sprint("again", w)))
			}
		})
	}
	return o
}

func (o *overwriting) goesOn() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return !o.full && o.taken < o.most
}

func (o *overwriting) note(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case err == nil:
		o.taken++
	case errors.Is(err, rpctypes.ErrNoSpace) && !o.full:
		o.full, o.refused = true, time.Now()
	}
}

// filled says how many writes were taken until one was refused.
func (o *overwriting) filled() (taken int, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.full {
		err = errors.New("not full yet")
	}
	return o.taken, err
}

// putMany puts 256 KiB under eight keys in one write: it costs a slow disk no more
// than a small one, and leaves few gaps in the database.
func putMany(ctx context.Context, c *clientv3.Client, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var puts []clientv3.Op
	for i := range 8 {
		puts = append(puts, clientv3.OpPut(fmt.Sprint(prefix, "/", i), strings.Repeat("x", 32<<10)))
	}
	_, err := c.Txn(ctx).Then(puts...).Commit()
	return err
}

func put(ctx context.Context, c *clientv3.Client, key, value string) (*clientv3.PutResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return c.Put(ctx, key, value)
}

// TestFullForGood: what fills the quota is in use. The keeper says so, and the
// alarm stays until somebody deletes something.
func TestFullForGood(t *testing.T) {
	t.Parallel()
	r, _, _, _ := formed(t, "--compaction-keep", "2s", "--", "--quota-backend-bytes=33554432")
	c := r.client("a", "b", "c")
	value := strings.Repeat("x", 512<<10)
	n := 0
	r.eventually(2*time.Minute, "a keeper says that nothing more can be freed", func() error {
		if _, err := put(context.Background(), c, fmt.Sprint("big", n), value); err == nil {
			n++ // what is freed is filled again
		}
		rep, err := r.leader("a", "b", "c").report()
		if err == nil && rep.Code != "nospace_full" {
			err = errors.New(rep.Reason)
		}
		return err
	})
	ctx, cancel := brief()
	defer cancel()
	_, err := c.Delete(ctx, "big", clientv3.WithPrefix())
	must(t, err)
	r.eventually(time.Minute, "a write is taken", func() error {
		_, err := put(context.Background(), c, "k", "v")
		return err
	})
}

// TestDefragmentTurn: a database of which most is deleted is defragmented, on
// every member, the etcds stopped one after the other; nobody loses anything, and
// under a load no request fails.
func TestDefragmentTurn(t *testing.T) {
	t.Parallel()
	r, a, b, c := formed(t, "--compaction-keep", "2s")
	r.watchReadiness(a, b, c)
	client := r.client("a", "b", "c")
	value := strings.Repeat("x", 1<<20)
	for i := range 120 {
		r.put(client, fmt.Sprint("big", i), value)
	}
	r.put(client, "kept", "1")
	ctx, cancel := brief()
	defer cancel()
	_, err := client.Delete(ctx, "big", clientv3.WithPrefix())
	must(t, err)
	f := startTraffic(t, 200, 20, nil, r.clientURLs()...)
	r.eventually(3*time.Minute, "every database is small", func() error {
		for _, h := range []*host{a, b, c} {
			rep, err := h.report()
			switch {
			case err != nil:
				return err
			case !rep.Ready || rep.Etcd.DBSize > 20<<20:
				return fmt.Errorf("%s: %d MB, %s", h.name, rep.Etcd.DBSize>>20, rep.Reason)
			}
		}
		return nil
	})
	if n := r.counted(agentPort, `quorate_steps_total{step="DefragmentData"}`); n != 3 {
		t.Errorf("%d databases have been defragmented, want 3", n)
	}
	f.mustHaveServed(200)
	r.voters(30*time.Second, "a", "b", "c")
	r.wantValue(client, "kept", "1")
}

// watchReadiness fails the test if an agent vouches for its etcd, to a load balancer,
// while that refuses clients: before it is asked, and after.
func (r *rig) watchReadiness(hosts ...*host) {
	ctx, stop := context.WithCancel(context.Background())
	var work sync.WaitGroup
	r.t.Cleanup(func() { stop(); work.Wait() })
	for _, h := range hosts {
		work.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) { // between two looks
				if h.isDown() && h.vouches() && h.isDown() {
					r.t.Errorf("%s refuses clients, and its /readyz says yes", h.name)
					return
				}
			}
		})
	}
}

func (h *host) isDown() bool {
	conn, err := net.DialTimeout("tcp", h.addr+":2379", time.Second)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

func (h *host) vouches() bool {
	resp, err := http.Get(h.url(2378) + "/readyz")
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}
