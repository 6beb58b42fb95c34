package maintenance

import (
	"context"
	"io"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/gate"
	"github.com/quorate/quorate/internal/etcd/metrics"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/top"
)

const (
	keysMetric     = "etcd_debugging_mvcc_keys_total"
	startMetric    = "process_start_time_seconds"
	requestsMetric = "grpc_server_started_total"
	walMetric      = "etcd_disk_wal_fsync_duration_seconds"
	commitMetric   = "etcd_disk_backend_commit_duration_seconds"
	usageLimit     = 3 * time.Second
)

// watchUsage measures the local etcd until ctx ends. A failed measurement leaves none.
func (mt *Maintenance) watchUsage(ctx context.Context) {
	var last counters
	for ctx.Err() == nil {
		if !mt.Latest().Observation.Etcd.Value().Running {
			mt.usage.Store(nil)
			clock.Pause(ctx, time.Second)
			continue
		}
		var u *cluster.Usage
		u, last = mt.measureUsage(ctx, last)
		mt.usage.Store(u)
		clock.Pause(ctx, cluster.UsageEvery)
	}
}

func (mt *Maintenance) measureUsage(ctx context.Context, last counters) (*cluster.Usage, counters) {
	ctx, cancel := context.WithTimeout(ctx, usageLimit)
	defer cancel()
	body, err := mt.MetricsAt(mt.ClientURL())(ctx)
	if err != nil {
		return nil, counters{}
	}
	defer body.Close()
	now, err := readCounters(body, time.Now())
	if _, found := now.values[keysMetric]; err != nil || !found {
		return nil, counters{}
	}
	u := now.since(last)
	// The built-in etcd's own count agrees with `quorate top`, and has the requests' time.
	var load top.Local
	if gate.Ask(ctx, mt.DataDir, top.LoadQuestion, &load) == nil {
		rate := float64(load.Total.Requests) / top.Window.Seconds()
		u.Rate, u.Latency = &rate, load.Total.Time/time.Duration(max(load.Total.Requests, 1))
	}
	return &u, now
}

// counters are some of etcd's metrics at one moment, each summed over its labels.
type counters struct {
	at     time.Time
	values map[string]float64
}

func readCounters(r io.Reader, at time.Time) (counters, error) {
	samples, err := metrics.Read(r, keysMetric, startMetric, requestsMetric, walMetric+"_sum", walMetric+"_count", commitMetric+"_sum", commitMetric+"_count")
	c := counters{at, map[string]float64{}}
	for _, s := range samples {
		if service := s.Label("grpc_service"); s.Name != requestsMetric || service == "etcdserverpb.KV" || service == "etcdserverpb.Lease" {
			c.values[s.Name] += s.Exact
		}
	}
	return c, err
}

// since is the usage between two moments. Counters of different processes give no rates.
func (c counters) since(last counters) cluster.Usage {
	u := cluster.Usage{Keys: int64(c.values[keysMetric])}
	grown := func(name string) float64 { return c.values[name] - last.values[name] }
	if last.at.IsZero() || grown(startMetric) != 0 || grown(requestsMetric) < 0 {
		return u
	}
	mean := func(name string) time.Duration {
		if grown(name+"_count") <= 0 {
			return 0
		}
		return time.Duration(float64(time.Second) * grown(name+"_sum") / grown(name+"_count"))
	}
	u.WALFsync, u.Commit = mean(walMetric), mean(commitMetric)
	if _, counted := c.values[requestsMetric]; counted { // else the rate is unknown, not zero
		u.Rate = new(grown(requestsMetric) / c.at.Sub(last.at).Seconds())
	}
	return u
}
