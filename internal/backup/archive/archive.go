// Package archive opens a cluster's snapshots and log, and chooses what to restore from them.
package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/input"
)

// Archive is a cluster's snapshots and log. Set its fields before it is used.
type Archive struct {
	*store.Store
	Keys    *seal.Sealer // nil: none
	Sealed  backup.Store
	Log     chain.Reader
	Cluster string
	Etcds   replay.Etcds // nil: only the built-in etcd replays the log
	// ReadSnapshot, if set, is called instead of backup.Verify at depth EveryByte, and returns
	// the same errors. A recovery keeps what it reads, so that it downloads only once.
	ReadSnapshot func(context.Context, cluster.Backup) error
}

// New returns the named cluster's archive in a store. keys and etcds may be nil.
func New(st *store.Store, name string, keys *seal.Sealer, etcds replay.Etcds) *Archive {
	return &Archive{Store: st, Keys: keys, Sealed: backup.Sealed(st, keys), Cluster: name, Etcds: etcds,
		Log: chain.Reader{Objects: chain.WithPacks(st), Codec: chain.NewCodec(keys), Cluster: name}}
}

// Settings name a store and its keys, as a command's flags do.
type Settings interface {
	Validate() []error
	Where() (url, cluster string)
	Sealer() *seal.Sealer
}

// Open is New for a store that is not open yet; the caller closes it. It reports all invalid
// settings at once.
func Open(ctx context.Context, s Settings) (*Archive, error) {
	if err := errors.Join(s.Validate()...); err != nil {
		return nil, input.Bad(err)
	}
	url, name := s.Where()
	st, err := store.Open(ctx, url, name)
	if err != nil {
		return nil, input.Bad(fmt.Errorf("store: %w", err))
	}
	return New(st, name, s.Sealer(), nil), nil
}

// Source is the archive as package replay reads it.
func (s *Archive) Source() replay.Source {
	return replay.Source{Store: s.Sealed, Log: s.Log, Cluster: s.Cluster, Etcds: s.Etcds}
}

// Backups is every backup that is ours, newest first; the others are told of.
func (s *Archive) Backups(ctx context.Context, to io.Writer) ([]cluster.Backup, error) {
	all, problems, err := backup.List(ctx, s.Sealed)
	for _, p := range problems {
		fmt.Fprintf(to, "skipped: %s\n", p)
	}
	if err == nil && len(all) == 0 && slices.ContainsFunc(problems, func(p backup.Problem) bool { return errors.Is(p.Err, seal.ErrForged) }) {
		return nil, fmt.Errorf("no backup is signed by these keys: %w", backup.ErrUntrusted)
	}
	if err == nil && len(all)+len(problems) == 0 {
		fmt.Fprintf(to, "%s holds no backups of cluster %s\n", s.Store, s.Cluster)
	}
	return all, err
}

// EtcdsOf gives the etcds of a spec, as run's --etcd, once one is asked for; one
// that is fetched goes below dir.
func EtcdsOf(spec, dir string) replay.Etcds {
	return func(version string) ([]string, error) {
		ctx, cancel := context.WithTimeout(context.Background(), etcdsLimit)
		defer cancel()
		offers, err := etcd.OpenOffers(ctx, spec, cmp.Or(dir, os.TempDir()), nil)
		if err != nil {
			return nil, err
		}
		return EtcdsAmong(offers)(version)
	}
}

// EtcdsAmong replays each log with the available etcd of the minor version that wrote it.
func EtcdsAmong(offers *etcd.Offers) replay.Etcds {
	return func(version string) ([]string, error) {
		wrote, err := etcd.ParseVersion(version)
		if err != nil {
			return nil, err
		}
		c, found := offers.OfMinor(wrote)
		if !found {
			return nil, fmt.Errorf("%w: it needs etcd %s, but --etcd provides only %v; a member that was adopted may have it in DATA-DIR/%s",
				replay.ErrOtherMinor, wrote, offers.Versions(), etcd.KeptDir)
		}
		return c.Command(), nil
	}
}

// etcdsLimit bounds the finding of an etcd, which may be fetched.
const etcdsLimit = 15 * time.Minute

// IsDamage reports whether the stored data is at fault. Any other error is of the store, a key,
// a disk or a missing etcd version, and says nothing about the backups.
func IsDamage(err error) bool {
	faults := []error{backup.ErrDamaged, backup.ErrUntrusted, chain.ErrGap, replay.ErrGap, replay.ErrDiverged, replay.ErrUnreplayable}
	return chain.IsBad(err) || slices.ContainsFunc(faults, func(fault error) bool { return errors.Is(err, fault) })
}

var ErrInUse = errors.New("an import never replaces an existing cluster; use another --cluster or --store")

// Unused returns errInUse if the store has a cluster or a backup other than the imported one.
func (s *Archive) Unused(ctx context.Context, imported string) error {
	switch c, err := ledger.Open(s.Store, s.Cluster).Charter(ctx, 0); {
	case err == nil && imported != "" && c.Seed.Backup == imported:
		return nil
	case err == nil:
		return fmt.Errorf("cluster %s already exists in %s, in epoch %d: %w", s.Cluster, s.Store, c.Epoch, ErrInUse)
	case !errors.Is(err, ledger.ErrNone):
		return err
	}
	key, _, err := backup.Last(ctx, s.Store)
	if key != "" && key != imported {
		return fmt.Errorf("cluster %s already has the backup %s: %w", s.Cluster, key, ErrInUse)
	}
	return err
}
