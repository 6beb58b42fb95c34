package agent

import (
	"log/slog"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/observer"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/released"
)

// describeMetrics describes the metrics of an agent that has every feature on.
func describeMetrics(t *testing.T) <-chan *prometheus.Desc {
	st, err := store.Open(t.Context(), "file://"+t.TempDir(), "test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { st.Close() })
	a := newAgent(Options{Name: "a", DataDir: t.TempDir(), Deltas: true, Settings: plan.Settings{Cluster: "test"}, Etcd: etcd.Config{Peer: etcd.TLSFiles{Cert: "x"}}},
		Parts{Log: slog.New(slog.DiscardHandler), Store: st, Copy: st, Seal: &seal.Sealer{}})
	observer.New(a.node, observer.Parts{})
	a.backups.Open()
	all := make(chan *prometheus.Desc)
	go func() {
		a.node.Registry.Describe(all)
		close(all)
	}()
	return all
}

var described = regexp.MustCompile(`fqName: "(quorate_\w+)", help: "([^"]*)".* variableLabels: \{(.*)\}\}`)

// TestReleasedMetrics: no released metric or label disappears.
func TestReleasedMetrics(t *testing.T) {
	var names []string
	for d := range describeMetrics(t) {
		if m := described.FindStringSubmatch(d.String()); m != nil {
			names = append(names, m[1])
			for label := range strings.FieldsFuncSeq(m[3], func(r rune) bool { return r == ',' }) {
				names = append(names, m[1]+"{"+label+"}")
			}
		}
	}
	released.Check(t, "metrics", names)
}

// TestMetricsPage: docs/monitor/metrics.md lists every metric of ours, in its own words, and no
// other.
func TestMetricsPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/monitor/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	text := string(page)
	for d := range describeMetrics(t) {
		if m := described.FindStringSubmatch(d.String()); m != nil {
			line := "| `" + m[1] + "` | " + strings.ReplaceAll(m[3], ",", ", ") + " | " + m[2] + " |\n"
			if !strings.Contains(text, line) {
				t.Errorf("not on the page: %s", line)
			}
			text = strings.Replace(text, line, "", 1)
		}
	}
	if more := regexp.MustCompile("(?m)^\\| `quorate_.*").FindAllString(text, -1); len(more) > 0 {
		t.Errorf("on the page, and no metric: %s", strings.Join(more, "\n"))
	}
}
