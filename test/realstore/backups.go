package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/test/verdict"
)

const (
	// clusterName is also the cluster's folder in the new prefix.
	clusterName = "cluster"
	// The agent uploads so many segments before the second snapshot, for pruning to delete, and so
	// many after it. A pack needs 64, and the last one stays unpacked.
	earlySegments = 4
	lateSegments  = 66
)

// history is what the step "backups" tells the later ones.
type history struct {
	// Segments has, for each segment, the one key that it writes. Each key's value is valueOf it.
	Segments map[uint64]string
	Snapshot cluster.Backup // the second one
	Early    uint64         // the last segment before it
}

func valueOf(key string) string { return "the value of " + key }

func (j job) historyFile() string { return filepath.Join(j.Dir, "history.json") }

func (j job) history() (h history, err error) {
	data, err := os.ReadFile(j.historyFile())
	if err == nil {
		err = json.Unmarshal(data, &h)
	}
	return h, err
}

// keyDir has the backup keys. The agent listens on loopback, so it needs no TLS.
func (j job) keyDir() string { return filepath.Join(j.Dir, "keys") }

func (j job) storeFlags() []string {
	return []string{"--store", j.At.url(), "--cluster", clusterName, "--backup-key-dir", j.keyDir()}
}

// backUp bootstraps a cluster of one real agent, which uploads two snapshots and a log.
func backUp(ctx context.Context, j job) (outcome, error) {
	if runtime.GOOS != "linux" {
		return outcome{verdict.NotRun, "the agent needs Linux"}, nil
	}
	if err := j.quorate(ctx, new(any), "keygen", j.keyDir()); err != nil {
		return outcome{}, err
	}
	ports, err := freePorts(3)
	if err != nil {
		return outcome{}, err
	}
	client, err := dial(ports[0])
	if err != nil {
		return outcome{}, err
	}
	defer client.Close()
	w := writer{job: j, etcd: client, agent: control.NewClient(localURL(ports[2]), http.DefaultClient), history: history{Segments: map[uint64]string{}}}
	args := append([]string{"run", "--name", "test", "--host", loopback, "--peers", "test=" + loopback, "--size", "1", "--data-dir", agentDir(j.Dir),
		"--client-port", ports[0], "--peer-port", ports[1], "--agent-port", ports[2], "--backup-verify-interval", "0"}, j.storeFlags()...)
	if err := j.serve(ctx, args, w.writeAll); err != nil {
		return outcome{}, err
	}
	data, _ := json.Marshal(w.history) // it has only plain types
	return passed("an agent bootstrapped a cluster, and uploaded 2 snapshots and %d log segments", len(w.history.Segments)), os.WriteFile(j.historyFile(), data, 0o600)
}

// writer writes one key for each segment of the log.
type writer struct {
	job     job
	etcd    *clientv3.Client
	agent   *control.Client
	history history
	last    uint64 // the newest segment
}

func (w *writer) writeAll(ctx context.Context) error {
	if err := await(ctx, "the agent's first snapshot", func(ctx context.Context) error {
		if err := w.agent.Ready(ctx); err != nil {
			return err
		}
		all, err := w.agent.Backups(ctx)
		if err == nil && len(all) == 0 {
			return errors.New("the store has none")
		}
		return err
	}); err != nil {
		return err
	}
	if err := w.write(ctx, earlySegments); err != nil {
		return err
	}
	w.history.Early = w.last
	if err := w.job.quorate(ctx, &w.history.Snapshot, "backup", "create", "--agent", w.agent.Base()); err != nil {
		return err
	}
	return w.write(ctx, lateSegments)
}

// write waits after each key until the agent has stored it.
func (w *writer) write(ctx context.Context, segments int) error {
	for range segments {
		n := len(w.history.Segments) + 1
		key := fmt.Sprintf("key-%03d", n)
		put, err := w.etcd.Put(ctx, key, valueOf(key))
		if err != nil {
			return fmt.Errorf("writing to etcd: %w", err)
		}
		if err := await(ctx, "the upload of the log", func(ctx context.Context) error {
			report, err := w.agent.ReportNow(ctx)
			if err != nil {
				return err
			}
			log := cmp.Or(report.Log, new(cluster.LogReport))
			if log.End.Number <= w.last || log.End.Revision < put.Header.Revision {
				return errors.New(cmp.Or(log.Unable, log.Stopped, "the agent has not stored the newest write"))
			}
			w.last = log.End.Number
			return nil
		}); err != nil {
			return err
		}
		if w.history.Segments[w.last] = key; n%10 == 0 {
			progress("%d of %d log segments", n, earlySegments+lateSegments)
		}
	}
	return nil
}
