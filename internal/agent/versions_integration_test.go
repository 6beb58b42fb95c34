//go:build integration

package agent

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/supervisor"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestNoTurnWithoutAWayBack: an etcd whose program has been replaced by one that could not
// go on with its data, or that does not know a flag, is not stopped for its turn.
func TestNoTurnWithoutAWayBack(t *testing.T) {
	version := func(text string) cluster.Version {
		v, err := cluster.ParseVersion(text)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	for name, row := range map[string]struct {
		runs, now string
		hop       cluster.Version
		flag      string
		want      string // "": etcd is stopped
	}{
		"as it was":                  {runs: etcdbin.V36, now: etcdbin.V36},
		"the next minor":             {runs: etcdbin.V36, now: etcdbin.V37},
		"too old a patch to go on":   {runs: etcdbin.OldV35, now: etcdbin.V36, want: "an upgrade to 3.6 needs 3.5.32 or later first"},
		"it does not know a flag":    {runs: etcdbin.V35, now: etcdbin.V37, flag: "--experimental-initial-corrupt-check=true", want: "unknown flag --experimental-initial-corrupt-check"},
		"the hop is there":           {runs: etcdbin.V36, now: etcdbin.V37, hop: version(etcdbin.V37)},
		"the hop has gone meanwhile": {runs: etcdbin.V36, now: etcdbin.V36, hop: version(etcdbin.V37), want: "etcd 3.6.18 would start, but the roll requires 3.7.5"},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "etcd")
			put := func(version string) {
				t.Helper()
				if err := os.Symlink(etcdbin.Etcd(t, version), path+"-new"); err != nil {
					t.Fatal(err)
				}
				if err := os.Rename(path+"-new", path); err != nil {
					t.Fatal(err)
				}
			}
			put(row.runs)
			var flags []string
			if row.flag != "" {
				flags = []string{row.flag}
			}
			offers, err := etcd.OpenOffers(t.Context(), path, t.TempDir(), flags)
			if err != nil {
				t.Fatal(err)
			}
			put(row.now)
			data := t.TempDir()
			if err := supervisor.WriteRun(data, version(row.runs)); err != nil {
				t.Fatal(err)
			}
			a := newAgent(Options{DataDir: t.TempDir(), Etcd: etcd.Config{DataDir: data}}, Parts{Log: slog.New(slog.DiscardHandler), Offers: offers})
			a.book = slowBook{}
			o := plan.Observation{Now: time.Now(), Etcd: cluster.Known(cluster.EtcdState{Healthy: true, Version: row.runs})}
			o.Process.Stale = cluster.Stale{Why: "roll 4", Roll: 4}
			o.Ledger.Roll = cluster.Known(cluster.Roll{Number: 4, Hop: row.hop})
			turn := func() error {
				o.Process.LastRun.Version, o.Process.Binaries = version(row.runs), plan.Binaries{Named: offers.Versions(), All: offers.WithFormer()}
				return a.act(context.Background(), o, plan.WithStepData(o, plan.Decision{Verb: "turn", Steps: []plan.Step{plan.TakeTurn{Roll: 4}, plan.StopEtcd{}}}))
			}
			err = turn()
			if replaced := row.now != row.runs; replaced && err == nil {
				t.Fatal("etcd was stopped on a choice among binaries that have been replaced")
			}
			if errors.Is(err, node.ErrStale) { // the next round
				err = turn()
			}
			if row.want == "" && err != nil || row.want != "" && (err == nil || !strings.Contains(err.Error(), row.want)) {
				t.Errorf("%v; want %q", err, row.want)
			}
			if taken := a.etcd.ObserveRoll(o).Rolled.Turn == 4; taken != (row.want == "") {
				t.Errorf("it has taken its turn: %t", taken)
			}
		})
	}
}
