package docs

import (
	"slices"
	"strings"
	"testing"
)

// TestAlerts: each alert links to a heading of the runbook, and fires in a promtool test.
// The rules and the dashboard use only documented metrics.
func TestAlerts(t *testing.T) {
	rules, tests := read(t, "examples/monitoring/alerts.yaml"), read(t, "examples/monitoring/alerts_test.yaml")
	alerts := strings.Split(rules, "- alert: ")[1:]
	if len(alerts) == 0 {
		t.Fatal("found no alerts")
	}
	headings := anchors(read(t, "docs/runbook.md"))
	for _, alert := range alerts {
		name, _, _ := strings.Cut(alert, "\n")
		if to := find(`runbook: docs/runbook\.md#(\S+)`, alert); len(to) != 1 || !slices.Contains(headings, to[0]) {
			t.Errorf("%s links to %q: want one heading of the runbook", name, to)
		}
		if !strings.Contains(tests, `alertname="`+name+`"`) {
			t.Errorf("%s fires in no test", name)
		}
	}
	metrics := read(t, "docs/monitor/metrics.md")
	for _, name := range find(`\b(quorate_\w+)`, rules+read(t, "examples/monitoring/dashboard.json")) {
		if !strings.Contains(metrics, "\n| `"+name+"` |") {
			t.Errorf("there is no metric %s", name)
		}
	}
}

// TestChartAlerts: a chart can read only files inside itself, so it has a copy.
func TestChartAlerts(t *testing.T) {
	if read(t, "charts/quorate/files/alerts.yaml") != read(t, "examples/monitoring/alerts.yaml") {
		t.Error("copy examples/monitoring/alerts.yaml to charts/quorate/files")
	}
}
