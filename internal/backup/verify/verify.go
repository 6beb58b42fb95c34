// Package verify reads snapshots and the log in full, and can test their restore.
package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// Job selects what to verify. Its fields are the flags of `quorate backup verify`.
type Job struct {
	Keys               []string
	All, Deep, Earlier bool
	Scratch, Etcd      string
	Compact, Revision  int64

	doing atomic.Pointer[string]

	newest string  // the key of the newest usable manifest among those asked for
	walked uint64  // the last segment that was read
	unread []error // see passOver
}

// Doing says how far Run is. Any goroutine may call it.
func (c *Job) Doing() string {
	return *cmp.Or(c.doing.Load(), new("listing the backups"))
}

func (c *Job) does(format string, args ...any) { c.doing.Store(new(fmt.Sprintf(format, args...))) }

// Verdict is of one backup or one chain.
type Verdict struct {
	Key      string        `json:"key"`
	Good     bool          `json:"good"`
	Problem  string        `json:"problem,omitempty"`
	Epoch    cluster.Epoch `json:"epoch,omitempty"`
	Index    uint64        `json:"index,omitempty"`    // of a chain: the last entry's
	Revision int64         `json:"revision,omitempty"` // how far it goes at least; exactly, where there is a proof
	Size     int64         `json:"size,omitempty"`     // bytes read
	Signed   bool          `json:"signed"`
	Sealed   bool          `json:"encrypted"`
	Proof    *backup.Proof `json:"proof,omitempty"`
	NoRoom   bool          `json:"no_room,omitempty"` // to restore it: it may be good or not
	Reserve  bool          `json:"reserve,omitempty"` // with NoRoom: the space is kept for etcd

	damaged string // the key of the snapshot or segment at fault, if that is known
}

// Run reads what is wanted. A failure of the store or a key is an error, and says nothing about
// the backups. If it concerns only older objects, the others are still read.
func (c *Job) Run(ctx context.Context, st *archive.Archive, to io.Writer) ([]Verdict, error) {
	all, err := c.run(ctx, st, to)
	return all, errors.Join(append(c.unread, err)...)
}

func (c *Job) run(ctx context.Context, st *archive.Archive, to io.Writer) (all []Verdict, err error) {
	st.Etcds = archive.EtcdsOf(c.Etcd, c.Scratch)
	wanted, problems, err := c.wanted(ctx, st)
	if err != nil {
		return nil, err
	}
	all = c.judgeManifests(problems, to)
	if len(wanted)+len(problems) == 0 && !c.Earlier {
		fmt.Fprintf(to, "%s holds no backups of cluster %s\n", st.Store, st.Cluster)
	}
	for i, b := range wanted {
		v := Verdict{Key: b.Key, Good: true, Epoch: b.Epoch, Revision: b.Revision, Size: b.StoredSize, Signed: b.Signer != "", Sealed: b.Encryption != ""}
		err := c.check(ctx, st, b, &v)
		if err == nil && i == 0 {
			err = c.lost(ctx, st)
		}
		switch {
		case archive.IsDamage(err) && isPruned(ctx, st, b): // since it was listed
			continue
		case archive.IsDamage(err), errors.Is(err, backup.ErrNoRoom):
			v.Good, v.Problem, v.NoRoom = false, err.Error(), errors.Is(err, backup.ErrNoRoom)
			v.Reserve, v.damaged = reserve.Refused(err), c.atFault(ctx, st, b, err)
		case err != nil && b.Key != c.newest && c.passOver(ctx, st, err) == nil:
			continue
		case err != nil:
			return all, err
		}
		all = append(all, v)
	}
	logs, err := c.verifyLog(ctx, st, wanted)
	if all = append(all, logs...); err != nil || !c.All {
		return all, err
	}
	salvaged, err := c.verifySalvaged(ctx, st)
	return append(all, salvaged...), err
}

// lost says, where signatures are demanded, that the store once held more than the newest
// backup and the log behind it: a restore would refuse to take that for all, ErrUntrusted.
// An agent, which names a revision, has its own eye on that.
func (c *Job) lost(ctx context.Context, st *archive.Archive) error {
	if len(c.Keys) > 0 || c.Earlier || c.Revision > 0 || !st.Keys.Demands() {
		return nil
	}
	choice, err := st.Choose(ctx, archive.Target{}, archive.List)
	return cmp.Or(err, choice.Refusal(archive.BackupsRolledBack, archive.LogRolledBack))
}

// wanted are the manifests to hold the objects to. One of another cluster is a
// problem: nothing would restore it.
func (c *Job) wanted(ctx context.Context, st *archive.Archive) (all []cluster.Backup, problems []backup.Problem, err error) {
	if all, problems, err = c.listed(ctx, st); err != nil {
		return nil, nil, err
	}
	all = slices.DeleteFunc(all, func(b cluster.Backup) bool {
		if b.Cluster != st.Cluster {
			problems = append(problems, backup.Problem{Key: b.Key, Err: fmt.Errorf("it belongs to cluster %q, but is stored under cluster %q", b.Cluster, st.Cluster)})
		}
		return b.Cluster != st.Cluster
	})
	if len(all) > 0 {
		c.newest = all[0].Key
	}
	if i := slices.IndexFunc(problems, backup.Problem.IsUnread); i >= 0 && c.Earlier {
		c.unread = append(c.unread, problems[i].Err)
	}
	switch {
	case c.Earlier && len(all) < 2:
		return nil, nil, nil
	case c.Earlier:
		i := 1 + rand.IntN(len(all)-1)
		return all[i : i+1], nil, nil // what is wrong with a manifest, each listing tells
	case !c.All && len(c.Keys) == 0 && len(all) > 0:
		all = all[:1]
	}
	return all, problems, nil
}

// listed are the manifests that are asked for, or all there are.
func (c *Job) listed(ctx context.Context, st *archive.Archive) (all []cluster.Backup, problems []backup.Problem, err error) {
	for _, key := range c.Keys {
		b, err := backup.Read(ctx, st.Sealed, key)
		switch {
		case errors.Is(err, backup.ErrDamaged), errors.Is(err, backup.ErrUntrusted):
			problems = append(problems, backup.Problem{Key: key, Err: err})
		case errors.Is(err, store.ErrNotFound):
			return nil, nil, input.Bad(fmt.Errorf("key: %s: there is no such backup", key))
		case err != nil:
			return nil, nil, err
		default:
			all = append(all, b)
		}
	}
	if len(c.Keys) > 0 {
		return all, problems, nil
	}
	if !c.All && !c.Earlier {
		return backup.ListBackTo(ctx, st.Sealed, func(b cluster.Backup) bool { return b.Cluster == "" || b.Cluster == st.Cluster })
	}
	return backup.List(ctx, st.Sealed)
}
