//go:build integration

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/apt"
	"github.com/quorate/quorate/internal/testutil/process"
)

const monitoring = "../../examples/monitoring/"

func TestAlertRules(t *testing.T) {
	t.Parallel()
	if out, err := exec.Command(apt.Prometheus(t, "promtool"), "test", "rules", monitoring+"alerts_test.yaml").CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

// TestDashboard runs the dashboard's queries on a Prometheus that scrapes `quorate dev`.
func TestDashboard(t *testing.T) {
	t.Parallel()
	const port = 27379
	r := newRig(t)
	out, err := os.Create(filepath.Join(r.dir, "dev.out"))
	must(t, err)
	defer out.Close()
	dev := exec.Command(program, "dev", "--dir", filepath.Join(r.dir, "dev"), "--base-port", fmt.Sprint(port))
	dev.Stdout, dev.Stderr = out, out
	must(t, dev.Start())
	t.Cleanup(func() {
		_ = dev.Process.Signal(os.Interrupt)
		_ = dev.Wait()
	})
	r.eventually(60*time.Second, "dev prints the address of a page", func() error {
		said, _ := os.ReadFile(out.Name())
		m := regexp.MustCompile(`page: (\S+)\n`).FindSubmatch(said)
		if m == nil {
			return errors.New(string(said))
		}
		resp, err := http.Get(string(m[1]))
		if err != nil {
			return err
		}
		resp.Body.Close()
		if kind := resp.Header.Get("Content-Type"); !strings.HasPrefix(kind, "text/html") {
			return errors.New(kind)
		}
		return nil
	})

	var targets []string
	for client := port; client < port+30; client += 10 {
		targets = append(targets, fmt.Sprint("127.0.0.1:", client-1), fmt.Sprint("127.0.0.1:", client))
	}
	rules, err := filepath.Abs(monitoring + "alerts.yaml")
	must(t, err)
	config := filepath.Join(r.dir, "prometheus.yaml")
	must(t, os.WriteFile(config, fmt.Appendf(nil, "global: {scrape_interval: 3s, evaluation_interval: 3s}\nrule_files: [%q]\n"+
		"scrape_configs: [{job_name: quorate, static_configs: [{targets: ['%s']}]}]\n", rules, strings.Join(targets, "', '")), 0o600))
	addr := r.net + ".90:9090"
	process.Start(t, apt.Prometheus(t, "prometheus"), "--config.file", config, "--storage.tsdb.path", filepath.Join(r.dir, "tsdb"), "--web.listen-address", addr)
	// answers waits until Prometheus accepts the query and, unless it may be empty, finds a series.
	answers := func(query string, mayBeEmpty bool) {
		t.Helper()
		query = strings.NewReplacer("$job", "quorate", "$__rate_interval", "2m").Replace(query)
		r.eventually(60*time.Second, query, func() error {
			resp, err := http.Get("http://" + addr + "/api/v1/query?query=" + url.QueryEscape(query))
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			var got struct {
				Status, Error string
				Data          struct{ Result []any }
			}
			if err := json.NewDecoder(resp.Body).Decode(&got); err != nil || got.Status != "success" || len(got.Data.Result) == 0 && !mayBeEmpty {
				return fmt.Errorf("%+v, %v", got, err)
			}
			return nil
		})
	}
	answers(`sum(up) == 6 and max(quorate_failure_tolerance) == 1 and max(quorate_healthy_voters) == 3`, false)

	raw, err := os.ReadFile(monitoring + "dashboard.json")
	must(t, err)
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	must(t, json.Unmarshal(raw, &dashboard))
	if len(dashboard.Panels) == 0 {
		t.Fatal("the dashboard has no panels")
	}
	// A new, healthy cluster without TLS has no values for these. Package docs checks their names.
	absent := regexp.MustCompile(`quorate_((client_)?certificate_remaining_seconds|last_verified_restore_age_seconds|voter_ails|learner_lag_entries|roll_state)`)
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			answers(target.Expr, absent.MatchString(target.Expr))
		}
	}
	text, err := os.ReadFile(rules)
	must(t, err)
	for _, metric := range regexp.MustCompile(`\b(quorate|etcd|process)_\w+`).FindAllString(string(text), -1) {
		answers(metric, absent.MatchString(metric))
	}
	answers(`absent(ALERTS{alertstate="firing"})`, false)
}
