package e2e

import (
	"errors"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup"
)

// stopAll stops every agent and etcd at once, so that no survivor reacts to the others.
func stopAll(hosts ...*host) {
	for _, h := range hosts {
		h.killAgent()
	}
	for _, h := range hosts {
		h.crash()
	}
}

// leads moves the lead to a host.
func (r *rig) leads(h *host) {
	r.t.Helper()
	r.eventually(40*time.Second, h.name+" leads", func() error {
		now := r.leader(slices.Collect(maps.Keys(r.nodes))...)
		if now == h {
			return nil
		}
		ctx, cancel := brief()
		defer cancel()
		to := uint64(r.members(r.client(h.name))[h.name].ID)
		_, err := r.client(now.name).MoveLeader(ctx, to)
		return errors.Join(err, errors.New("asked"))
	})
}

func (h *host) logs(texts ...string) {
	h.r.t.Helper()
	h.r.eventually(20*time.Second, "the log of "+h.name, func() error { return containsAll(h.log(), texts) })
}

func (h *host) wantMetric(name, value string) {
	h.r.t.Helper()
	h.r.eventually(10*time.Second, name+" is "+value, func() error {
		if got := h.metric(name); got != value {
			return errors.New(got)
		}
		return nil
	})
}

// exportedKeys returns how many keys an export with these flags holds.
func (r *rig) exportedKeys(flags ...string) int64 {
	r.t.Helper()
	file := filepath.Join(r.t.TempDir(), "export.db")
	r.does(append([]string{"backup", "export", file}, r.storeFlags(flags)...)...)
	c, err := backup.Inspect(file)
	must(r.t, err)
	return c.Keys
}

// metric is one line of an agent's metrics, or empty.
func (h *host) metric(name string) string {
	h.r.t.Helper()
	resp, err := h.get(2378, "/metrics")
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(h.r.t, err)
	for line := range strings.Lines(string(text)) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
