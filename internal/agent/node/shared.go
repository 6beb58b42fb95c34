package node

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/format"
)

// How old a fact may be before it is unknown again, and how long a look may take.
const (
	ReportFresh = plan.ReportFresh
	EtcdLook    = 1500 * time.Millisecond
	// EtcdPatience is the limit of a request that no round waits for. A login is a read and a
	// write, and etcd allows each 7 s.
	EtcdPatience = 15 * time.Second
)

// RetryPause parts a step that failed from the next round, whatever news comes.
const RetryPause = 500 * time.Millisecond

// ErrStale means that a step was not taken because the facts behind it may have changed.
var ErrStale = errors.New("the observation is out of date; deciding again")

// Leads says that our etcd leads a quorum: this node is the keeper, or about to be.
func Leads(o plan.Observation) bool {
	if o.Settings.BackupOnly {
		return o.IsKeeper()
	}
	e := o.Etcd.Value()
	return e.Healthy && e.Leader != 0 && e.Leader == e.MemberID
}

// Refused marks an error as a refusal of the request.
func Refused(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", control.ErrRefused, err)
}

// Who returns the name that a request gave, or a default.
func Who(by string) string { return cmp.Or(by, "operator") }

// Nonce returns a random identifier.
func Nonce() string {
	b := make([]byte, 8)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// Signal sends on a channel of capacity one, unless a signal is already waiting.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Vault is the object store with the keys that protect backups.
type Vault struct {
	Store  *store.Store // nil: there is none
	Seal   *seal.Sealer // nil: plain and unsigned
	Offers *etcd.Offers // the etcd versions that can replay the log
}

// Sealed is the store as backups go through it, sealed.
func (v Vault) Sealed() backup.Store { return backup.Sealed(v.Store, v.Seal) }

// ReadJSON reads a state file into v.
func ReadJSON(path string, v any) error {
	raw, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return format.Unmarshal(raw, v)
}

// WriteJSON durably replaces a state file.
func WriteJSON(path string, v any) error {
	return format.WriteFile(path, v, 0o600)
}

// Recall reads a state file of the data directory into v, and reports whether it could.
// It logs the warning for a file that exists and cannot be read.
func (n *Node) Recall(name string, v any, warning string) bool {
	err := ReadJSON(n.Path(name), v)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.Log.Warn(warning, "error", err)
	}
	return err == nil
}

// Fact makes a fact of a ledger's answer.
func Fact[T any](v T, err error) (cluster.Fact[T], error) {
	switch {
	case err == nil:
		return cluster.Known(v), nil
	case errors.Is(err, ledger.ErrNone):
		return cluster.Absent[T](), nil
	}
	return cluster.Unknown[T](), err
}

// Archive returns a reader of this cluster's backups in a store. It makes no request.
func (n *Node) Archive(st *store.Store, keys *seal.Sealer) *archive.Archive {
	return archive.New(st, n.Cluster, keys, nil)
}
