package docs

import (
	"slices"
	"strings"
	"testing"
)

// TestAlerts: each alert links to a page or heading of the manual, and fires in a promtool test.
// The rules and the dashboard use only documented metrics.
func TestAlerts(t *testing.T) {
	rules, tests := read(t, "examples/monitoring/alerts.yaml"), read(t, "examples/monitoring/alerts_test.yaml")
	alerts := strings.Split(rules, "- alert: ")[1:]
	if len(alerts) == 0 {
		t.Fatal("found no alerts")
	}
	for _, alert := range alerts {
		name, _, _ := strings.Cut(alert, "\n")
		to := find(`runbook: (docs/\S+)`, alert)
		if len(to) != 1 {
			t.Fatalf("%s links to %q: want one place in the manual", name, to)
		}
		page, heading, _ := strings.Cut(to[0], "#")
		if headings := anchors(read(t, page)); heading != "" && !slices.Contains(headings, heading) {
			t.Errorf("%s links to %s, which is no heading", name, to[0])
		}
		if (heading == "status-codes" || to[0] == "docs/reference/codes.md") && !strings.Contains(alert, "quorate_status{") {
			t.Errorf("%s links to the list of all codes: want its own section", name)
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
