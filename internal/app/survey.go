package app

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

// survey gathers the facts from which `quorate ssh deploy` makes its plan. It writes nothing.
func (s *start) survey(ctx context.Context) *hosts.Survey {
	o := s.seen().Observation
	out := &hosts.Survey{Quorum: o.Etcd.Value().HasQuorum(), Site: string(o.View.Value().Site), Unprotected: failure.Text(s.Config.RefuseNew())}
	out.Quorum = out.Quorum || slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return r.Etcd.HasQuorum() })
	st, stored, err := s.readStores(ctx)
	isOver := false
	if stamp := o.Disk.Stamp; stamp != nil {
		out.Identity = stamp.Charter.Identity()
		isOver = stamp.Epoch < stored.Epoch && stored.Served
	}
	out.Holds = s.Config.HasData() && !isOver
	if err == nil && st != nil {
		err = s.readNewest(ctx, st, &stored)
	}
	if err != nil { // the start-up checks report it
		return out
	}
	if !out.Holds {
		stored.Running = s.running(ctx, stored.Members)
	}
	if !out.Holds && len(stored.Running) == 0 && stored.HasBackup {
		s.previewRestore(ctx, st, &stored)
	}
	out.Store = &stored
	return out
}

// unnamedRefusal keeps machines that lack --cluster from bootstrapping beside the cluster that they were to restore.
func (w *Wiring) unnamedRefusal(ctx context.Context) string {
	c := w.Config
	if c.Cluster != config.DefaultCluster || c.Chosen()["cluster"] || c.HasData() || w.Parts.Store == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
	defer cancel()
	names, _, _ := w.Parts.Store.Clusters(ctx) // credentials may be limited to the cluster's folder
	if len(names) == 0 || slices.Contains(names, c.Cluster) {
		return ""
	}
	return failure.Text(hosts.Unnamed(c.Cluster, names))
}

// readStores reads the ledger. The second store counts if it has a later epoch, as after a takeover.
func (s *start) readStores(ctx context.Context) (*store.Store, hosts.Stored, error) {
	if s.Parts.Store == nil {
		return nil, hosts.Stored{}, nil
	}
	if s.store != nil && cmp.Or(s.store.Kind, s.store.Access, s.store.List) != nil {
		return nil, hosts.Stored{}, s.store.Fault()
	}
	first, err := s.readLedger(ctx, s.Parts.Store)
	if s.Parts.Copy != nil && s.second.Fault() == nil {
		if second, err := s.readLedger(ctx, s.Parts.Copy); err == nil && second.Epoch > first.Epoch {
			return s.Parts.Copy, second, nil
		}
	}
	return s.Parts.Store, first, err
}

func (s *start) readLedger(ctx context.Context, st *store.Store) (hosts.Stored, error) {
	ctx, cancel := context.WithTimeout(ctx, 6*doctor.Limit)
	defer cancel()
	book, out := ledger.Open(st, s.Config.Cluster), hosts.Stored{URL: st.PublicURL()}
	c, err := book.Charter(ctx, 1)
	if errors.Is(err, ledger.ErrNone) {
		out.Others, _, _ = st.Clusters(ctx) // credentials may be limited to the cluster's folder
		return out, nil
	} else if err != nil {
		return out, err
	}
	out.Identity, out.Epoch, out.Members = c.Identity(), c.Epoch, c.InitialMembers()
	if pause, err := book.Lock(ctx, 0); err == nil {
		out.Left = pause.Reason == hosts.MoveReason && !pause.Released && c.At.Before(pause.Expires) // no epoch has begun here since
	} else if !errors.Is(err, ledger.ErrNone) {
		return out, err
	}
	if list, err := book.Checkpoint(ctx, c.Epoch); err == nil {
		out.Members, out.Site, out.Served = list.Members, string(list.Site), true
	} else if !errors.Is(err, ledger.ErrNone) {
		return out, err
	}
	if _, err = book.Ready(ctx, c.Epoch); errors.Is(err, ledger.ErrNone) {
		return out, nil
	}
	out.Served = true
	return out, err
}

// readNewest tries this node's keys on the newest backup. The agents pass over one that is damaged.
func (s *start) readNewest(ctx context.Context, st *store.Store, out *hosts.Stored) error {
	ctx, cancel := context.WithTimeout(ctx, 6*doctor.Limit)
	defer cancel()
	key, _, err := backup.Last(ctx, st)
	if out.HasBackup = key != ""; !out.HasBackup {
		return err
	}
	sealed := backup.Sealed(st, s.Parts.Seal)
	b, err := backup.Read(ctx, sealed, key)
	opens := true
	if err == nil && backup.IsEncrypted(b) {
		opens, err = backup.CanDecrypt(ctx, sealed, b)
	}
	switch {
	case errors.Is(err, seal.ErrUnsigned):
		out.Unreadable = "it is not signed, so it needs --backup-allow-unsigned"
	case errors.Is(err, seal.ErrForged):
		out.Unreadable, out.OtherKeys = "another key has signed it", true
	case errors.Is(err, backup.ErrDamaged):
	case err != nil:
		return err
	case !opens:
		out.Unreadable, out.OtherKeys = "it is encrypted for another key", s.Parts.Seal.Decrypts()
	}
	return nil
}

// previewRestore finds out how far a restore would reach.
func (s *start) previewRestore(ctx context.Context, st *store.Store, out *hosts.Stored) {
	if out.Unreadable != "" {
		out.Incomplete = out.Unreadable
		return
	}
	a := archive.New(st, s.Config.Cluster, s.Parts.Seal, archive.EtcdsAmong(s.Parts.Offers))
	c, err := a.Choose(ctx, archive.Target{}, archive.ShortLog)
	switch out.AsOf = c.Plan.Reaches(); {
	case err != nil:
		out.Incomplete = err.Error()
	case len(c.Shortfalls) > 0:
		out.Incomplete = c.Shortfalls[0].Err.Error()
	case out.Served && c.Plan.Base.Epoch < out.Epoch:
		out.Incomplete = "the last epoch has no backup"
	}
	out.Incomplete = strings.ReplaceAll(out.Incomplete, "\n", "; ")
}

// running asks the members' agents. A cluster that this host cannot reach still vetoes a restore through the store.
func (s *start) running(ctx context.Context, members []cluster.Member) []string {
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	names := async.Map(members, func(m cluster.Member) []string {
		return async.Map(m.PeerURLs, func(raw string) string {
			u, err := url.Parse(raw)
			if err != nil {
				return ""
			}
			r, err := control.NewClient(s.agentAt(u.Hostname(), s.Config.AgentPort), s.Parts.HTTP).Report(ctx)
			if err != nil || r.Cluster != s.Config.Cluster || r.Name != m.Name || r.Disk.State != cluster.DiskData {
				return ""
			}
			return m.Name + " (" + u.Hostname() + ")"
		})
	})
	return slice.Without(slices.Concat(names...), []string{""})
}
