package app

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/locate"
)

// TestBackupOnlyRefusesAManagedMember: an unrelated etcd on the machine does not start this node's.
func TestBackupOnlyRefusesAManagedMember(t *testing.T) {
	for _, recorded := range []bool{true, false} {
		var c config.Config
		c.DataDir = t.TempDir()
		own := locate.Etcd{PID: 7, Name: "a", Endpoint: "http://127.0.0.11:2379", PeerURL: "http://127.0.0.11:2380", DataDir: filepath.Join(c.DataDir, "etcd")}
		other := locate.Etcd{PID: 8, Name: "x", Endpoint: "http://127.0.0.12:2379", DataDir: t.TempDir()}
		moved := own
		moved.DataDir = t.TempDir()
		must(t, etcd.WriteStamp(own.DataDir, cluster.Stamp{Epoch: 1}))
		if recorded {
			must(t, config.Found{Etcd: own}.Write(c.DataDir))
		}
		for name, tt := range map[string]struct {
			runs    locate.Etcd
			err     error
			refused bool
		}{
			"no etcd runs":             {locate.Etcd{}, errors.New("no etcd runs"), true},
			"another runs":             {other, nil, true},
			"another is starting":      {locate.Etcd{PID: 8, DataDir: other.DataDir}, errors.New("no etcd listens"), true},
			"its owner has started it": {own, nil, false},
			"its owner has moved it":   {moved, nil, !recorded},
		} {
			_, err := findEtcdWith(t.Context(), c, func(context.Context, locate.Given) (locate.Etcd, error) { return tt.runs, tt.err })
			if errors.Is(err, locate.ErrManaged) != tt.refused {
				t.Errorf("%s, recorded %t: %v", name, recorded, err)
			}
		}
	}
}
