package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/peers"
	"github.com/quorate/quorate/internal/store"
)

func (s *start) discoveryFails(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	if _, err := s.Parts.Source.View(ctx); err != nil {
		return fmt.Errorf("peers: %w", err)
	}
	return nil
}

// neverDiscovered reports that a node waits for machines that a list or a file does not name.
// Other providers find more machines by themselves.
func (s *start) neverDiscovered(e control.Explanation) bool {
	if !peers.IsStatic(s.Config.Peers) && !strings.HasPrefix(s.Config.Peers, "file:") {
		return false
	}
	switch o := e.Observation; e.Decision.Code {
	case "not_discovered", "consent_too_few_peers":
		return true
	case "too_few_peers":
		return len(o.View.Value().Peers) < cluster.Quorum(o.Size())
	}
	return false
}

func (s *start) storeFails(ctx context.Context) (err error) {
	s.store, err = s.tryStore(ctx, "store", s.Parts.Store)
	return err
}

func (s *start) copyFails(ctx context.Context) (err error) {
	s.second, err = s.tryStore(ctx, "backup-copy", s.Parts.Copy)
	return err
}

func (s *start) tryStore(ctx context.Context, key string, st *store.Store) (*doctor.Store, error) {
	if st == nil {
		return nil, nil
	}
	agent.GuardStores(s.Options, s.Parts)
	tried := doctor.LookAtStore(ctx, st, s.Config.Cluster)
	if err := tried.Fault(); err != nil {
		return &tried, fmt.Errorf("%s: %w", key, err)
	}
	return &tried, nil
}

// backupsUnreadable says why the newest backup cannot be read. Without a backup it returns nil.
func (s *start) backupsUnreadable(ctx context.Context) error {
	if s.store == nil || cmp.Or(s.store.Kind, s.store.Access, s.store.List) != nil {
		return nil // that is the cause
	}
	ctx, cancel := context.WithTimeout(ctx, 6*doctor.Limit)
	defer cancel()
	if err := agent.CheckBackupKeys(ctx, s.Options, s.Parts); err != nil {
		return err
	}
	key, _, err := backup.Last(ctx, s.Parts.Store)
	if key != "" {
		_, err = backup.Read(ctx, backup.Sealed(s.Parts.Store, s.Parts.Seal), key)
	}
	if errors.Is(err, backup.ErrUntrusted) || errors.Is(err, backup.ErrDamaged) {
		return nil // the agents replace such a backup
	}
	return err
}
