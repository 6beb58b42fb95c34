package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/plaintext"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
)

// This file tells the sealer how the cluster's backups were stored, and keeps unencrypted ones out
// of a bucket that has none yet; see seal.Omitted.

const (
	// protectionFile holds this node's seal.Protection, which a lost store no longer shows.
	protectionFile = "protection.json"
	// protectionLook is how often a store is asked while it does not answer, or may get no backups.
	protectionLook = 2 * time.Second
)

var (
	errCopyUnread = errors.New("the second store has not shown yet whether it may hold unencrypted backups")
	errPlainCopy  = fmt.Errorf("backup-copy: gets no backups while the store holds unencrypted ones; delete those with `%s`, or add --insecure", plaintext.Command)
)

// CheckKeys says which backup keys a node lacks for these stores. second may be nil. It writes nothing.
func CheckKeys(ctx context.Context, dataDir string, v node.Vault, second *store.Store) error {
	var saved seal.Protection
	_ = node.ReadJSON(filepath.Join(dataDir, protectionFile), &saved) // the agent reports a damaged file
	v.Seal.Expect(saved)
	if err := readNewest(ctx, v, second); err != nil {
		return err
	}
	return cmp.Or(errors.Join(v.Seal.MissingKeys()...), copyRefusal(ctx, v, second))
}

// readNewest tells the sealer what the stores hold. It makes no request if the node has all keys.
func readNewest(ctx context.Context, v node.Vault, second *store.Store) error {
	if !v.Seal.AwaitsNewest() {
		return nil
	}
	from := v.Store
	p, found, err := backup.NewestProtection(ctx, from)
	if !found && second != nil {
		from = second
		p, found, _ = backup.NewestProtection(ctx, from) // a copy that is down delays no first snapshot
	}
	if !found && err != nil {
		return err
	}
	v.Seal.SawNewest(p)
	v.Seal.SawBucket(v.Store.IsShared() && !(found && from.IsShared()))
	return nil
}

// copyRefusal says why a local store's backups must not be copied to a bucket now.
func copyRefusal(ctx context.Context, v node.Vault, second *store.Store) error {
	if second == nil || v.Seal.MayExpose() || v.Store.IsShared() || !second.IsShared() {
		return nil
	}
	refusal := seal.ErrNewBucket
	if v.Seal.Encrypts() {
		plain, err := plaintext.Find(ctx, v.Store)
		if refusal = cmp.Or(err, errPlainCopy); err == nil && len(plain.Witnesses()) == 0 {
			return nil
		}
	}
	p, used, err := backup.NewestProtection(ctx, second)
	if used {
		v.Seal.Expect(seal.Protection{Exposed: p.Exposed})
		return nil
	}
	return cmp.Or(err, refusal)
}

// recallProtection applies what the last agent required. Only the value none ends that.
func (bs *Backups) recallProtection() {
	bs.Recall(protectionFile, &bs.protection, "could not read whether this node's backups were encrypted or signed")
	bs.Seal.Expect(bs.protection)
	bs.saveProtection()
	if bs.Copy != nil && !bs.Seal.MayExpose() {
		bs.stores.copyRefused.Store(&errCopyUnread)
	}
}

func (bs *Backups) saveProtection() {
	if now := bs.Seal.Required(); now != bs.protection {
		bs.protection = now
		bs.WarnOnce("could not record whether this node's backups are encrypted or signed", node.WriteJSON(bs.Path(protectionFile), now))
	}
}

// hearProtection applies the newest snapshot that any agent knows. It has no key if there is none.
func (bs *Backups) hearProtection(o plan.Observation, newest cluster.Backup) {
	bs.Seal.Expect(backup.ProtectionOf(o.Ledger.Backup.Value()))
	if newest.Key != "" {
		bs.Seal.SawNewest(backup.ProtectionOf(newest))
	}
	bs.Seal.SawOtherKeys(bs.userOfOtherKeys(o.Reports, newest))
}

// userOfOtherKeys names a member that still has the newest snapshot's keys, if this node has others
// and does not trust them. During a replacement of the keys, it trusts both.
func (bs *Backups) userOfOtherKeys(reports []cluster.Report, newest cluster.Backup) string {
	if newest.Signer == "" || newest.Recipients == "" || newest.Recipients == bs.Seal.Recipients() {
		return ""
	}
	user, _ := cluster.First(reports, func(r cluster.Report) bool {
		return r.Disk.State == cluster.DiskData && r.Recipients == newest.Recipients && bs.Seal.Refuses(newest.Signer)
	})
	return user.Name
}

// readProtection asks the stores until both may get backups.
func (bs *Backups) readProtection(ctx context.Context) {
	for bs.Store != nil && ctx.Err() == nil && !bs.lookAtProtection(ctx) {
		clock.Sleep(ctx, protectionLook)
	}
}

func (bs *Backups) lookAtProtection(ctx context.Context) (settled bool) {
	_ = readNewest(ctx, bs.Vault, bs.Copy) // others report a failing store
	refusal := copyRefusal(ctx, bs.Vault, bs.Copy)
	bs.stores.copyRefused.Store(&refusal)
	if errors.Is(refusal, seal.ErrNewBucket) || errors.Is(refusal, errPlainCopy) || refusal == nil {
		bs.Notice(node.Unavailable+"/second store", refusal)
	}
	bs.saveProtection()
	bs.shared.Store(bs.Store.IsShared() || bs.Copy != nil && refusal == nil && bs.Copy.IsShared())
	return refusal == nil && !bs.Seal.AwaitsNewest()
}

// storesPlainly reports that this node puts unencrypted backups where other machines can read them.
func (bs *Backups) storesPlainly() bool {
	return bs.shared.Load() && !bs.Seal.Encrypts() && bs.Seal.Downgrade() == nil
}
