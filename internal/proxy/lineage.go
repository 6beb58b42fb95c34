package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/cenkalti/backoff/v7"

	"github.com/quorate/quorate/internal/cluster"
)

// lineagePause comes before a member is asked for its lineage again. An etcd without an agent never tells.
var lineagePause = backoff.ExponentialBackOff{InitialInterval: time.Second, MaxInterval: time.Minute, Multiplier: 2}

// inquiry is when a backend may next be asked for the lineage of a cluster ID.
type inquiry struct {
	of    cluster.ClusterID
	next  time.Time
	pause backoff.ExponentialBackOff
}

// inquire asks, in the background, the members whose cluster has no known lineage.
func (f *fleet) inquire(ctx context.Context) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, b := range f.all {
		id := b.last.cluster
		if b.inquiry.of != id {
			b.inquiry = inquiry{of: id, pause: lineagePause}
		}
		if _, known := f.lineages[id]; known || id == 0 || b.last.err != nil || time.Now().Before(b.inquiry.next) {
			continue
		}
		b.inquiry.next = time.Now().Add(b.inquiry.pause.NextBackOff())
		f.closing.Go(func() {
			if l, err := f.lineageAt(ctx, b.at); err == nil && l.ClusterID == id {
				f.mu.Lock()
				defer f.mu.Unlock()
				f.lineages[id] = l
				f.lookNow()
			}
		})
	}
}

// lineageAt asks the built-in etcd, or else the agent beside an external binary.
func (f *fleet) lineageAt(ctx context.Context, endpoint string) (l cluster.Lineage, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err = f.getJSON(ctx, endpoint+cluster.LineagePath, &l); err == nil || f.agentPort == 0 {
		return l, err
	}
	agent, err := url.Parse(endpoint + "/v1/report")
	if err != nil {
		return l, err
	}
	agent.Host = net.JoinHostPort(agent.Hostname(), strconv.Itoa(f.agentPort))
	var r cluster.Report
	if err := f.getJSON(ctx, agent.String(), &r); err != nil {
		return l, err
	}
	if r.Disk.Stamp == nil {
		return l, errors.New("the agent reports no data directory metadata")
	}
	return r.Disk.Stamp.Lineage(r.Disk.ClusterID), nil
}

func (f *fleet) getJSON(ctx context.Context, at string, into any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, at, nil)
	if err != nil {
		return err
	}
	req.Close = true
	resp, err := f.web.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("getting %s: %s", at, resp.Status)
	}
	return json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(into)
}

// newestEpoch returns the cluster ID to serve: the latest epoch of the served cluster that
// any member has shown. Before anything is served, it chooses only if all members are epochs
// of one cluster, and otherwise returns 0.
func newestEpoch(served cluster.ClusterID, all map[string]look, lineages map[cluster.ClusterID]cluster.Lineage) cluster.ClusterID {
	newest := served
	for _, l := range all {
		if l.cluster != 0 && (newest == 0 || lineages[l.cluster].Succeeds(lineages[newest])) {
			newest = l.cluster
		}
	}
	for _, l := range all {
		if served == 0 && l.cluster != 0 && l.cluster != newest && !lineages[newest].Succeeds(lineages[l.cluster]) {
			return 0
		}
	}
	return newest
}
