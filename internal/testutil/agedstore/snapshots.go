package agedstore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"os"
	"time"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// storeSnapshots stores what is left of hourly snapshots: the first, the last of each day, and the last 24.
// It overwrites the data directory's database.
func (l *log) storeSnapshots(ctx context.Context, st *store.Store, dataDir string, age time.Duration) error {
	for at := time.Duration(0); at <= age; at += time.Hour {
		n := segmentsIn(at)
		if at > 0 && at <= age-Day && l.timeAfter(n).Hour() != 23 {
			continue
		}
		if err := l.writeDatabase(dataDir, n); err != nil {
			return err
		}
		state := cluster.EtcdState{Version: l.etcd, ClusterID: l.clusterID, Term: l.term, Applied: l.indexAfter(n), Revision: l.revisionAfter(n)}
		b, err := new(backup.Live).Take(ctx, stopped{dataDir, state}, backup.Sealed(st, l.keys), backup.Meta{Cluster: Cluster, Epoch: 1, By: "aged", Now: l.timeAfter(n)})
		if err != nil {
			return err
		}
		if at == 0 {
			l.base, l.baseHash = b.Key, sha256.Sum256(must(st.Read(ctx, b.Key)))
		}
	}
	return nil
}

// stopped is a backup.Source over a data directory.
type stopped struct {
	dataDir string
	state   cluster.EtcdState
}

func (stopped) Healthy(context.Context) error                       { return nil }
func (s stopped) Status(context.Context) (cluster.EtcdState, error) { return s.state, nil }
func (stopped) KeyCount(context.Context, int64) (int64, error)      { return keys, nil }

func (s stopped) Snapshot(context.Context) (io.ReadCloser, error) {
	data, err := os.ReadFile(datadir.ToBackendFileName(s.dataDir))
	sum := sha256.Sum256(data)
	return io.NopCloser(bytes.NewReader(append(data, sum[:]...))), err
}
