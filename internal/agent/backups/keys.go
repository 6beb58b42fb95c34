package backups

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/slice"
)

// The leader's agent ships the log with its own keys, so it keeps the newest snapshot fit for the same keys.

const (
	keysLook  = 2 * time.Second
	keysRetry = 30 * time.Second
	// mixedMark is an object that names a snapshot whose log may be encrypted for other recipients.
	// It outlasts the agent that had them, so the change is noticed even if it is undone.
	mixedMark = "keys-changed"
	// noRecipients is what a node without encryption reports.
	noRecipients = "none"
)

// keyTrial is the result of trying this node's keys on the stored snapshots. It is never changed.
type keyTrial struct {
	files   [sha256.Size]byte // see seal.Sealer.Digest
	catalog string            // identifies the snapshots, the Raft term and the other agents' keys
	opens   map[string]bool   // by manifest key, for encrypted snapshots
	marked  string            // the content of mixedMark
	reach   string            // see cluster.Report.KeysReach
}

func (t *keyTrial) failsOn(b cluster.Backup) bool {
	opens, tried := t.opens[b.Key]
	return tried && !opens
}

func (bs *Backups) lastTrial() *keyTrial { return cmp.Or(bs.trial.Load(), new(keyTrial)) }

// keysChanged says why the epoch's newest snapshot does not fit this leader's keys, and whether a new one would.
func (bs *Backups) keysChanged(o plan.Observation) (why string, curable bool) {
	b := bs.Newest()
	if b == nil || !node.Leads(o) || b.Epoch != backupEpoch(o) || bs.Seal.Downgrade() != nil {
		return "", false
	}
	switch {
	case bs.isForOthers(b):
		return "--backup-recipient has changed since the newest snapshot", true
	case (b.MixedKeys || bs.lastTrial().marked == b.Key) && !bs.mixedKeys(o):
		return "an agent has had another --backup-recipient since the newest snapshot, so the log after it may need other keys", true
	case bs.Seal.Refuses(b.Signer):
		return "no key that " + bs.Name + " trusts has signed the newest snapshot", true
	case bs.lastTrial().failsOn(*b):
		return "the --backup-identity-file of " + bs.Name + " cannot decrypt the newest snapshot", b.Recipients == ""
	}
	return "", false
}

func (bs *Backups) recipients() string { return cmp.Or(bs.Seal.Recipients(), noRecipients) }

// hasOtherRecipients reports that the node is known to be a member with another --backup-recipient than this one.
func (bs *Backups) hasOtherRecipients(r *cluster.Report) bool {
	return r.Disk.State == cluster.DiskData && r.Recipients != "" && r.Recipients != bs.recipients() && bs.Seal.Downgrade() == nil
}

// mixedKeys reports that another member encrypts for other recipients than this one.
func (bs *Backups) mixedKeys(o plan.Observation) bool {
	return slices.ContainsFunc(o.Reports, func(r cluster.Report) bool { return bs.hasOtherRecipients(&r) && r.Recipients != noRecipients })
}

// unfitTakers names the other nodes whose snapshot may not fit this leader's keys.
func (bs *Backups) unfitTakers(o plan.Observation) []string {
	_, changed := bs.keysChanged(o)
	return namesOf(o.Reports, func(r cluster.Report) bool { return changed || bs.hasOtherRecipients(&r) })
}

func namesOf(reports []cluster.Report, matches func(cluster.Report) bool) []string {
	return slice.Pick(reports, func(r cluster.Report) (string, bool) { return r.Name, matches(r) })
}

// keysReach is cluster.Report.KeysReach.
func (bs *Backups) keysReach(o plan.Observation) string {
	reach := bs.lastTrial().reach
	for _, r := range o.Reports {
		if bs.hasOtherRecipients(&r) {
			reach += fmt.Sprintf("; %s has another --backup-recipient than %s, and may be unable to restore", r.Name, bs.Name)
		}
	}
	return strings.TrimPrefix(reach, "; ")
}

// watchKeys runs on every member, because any may come to ship the log.
func (bs *Backups) watchKeys(ctx context.Context) {
	for marked := ""; bs.Store != nil && ctx.Err() == nil; clock.Pause(ctx, keysLook) {
		err := cmp.Or(bs.markMixed(ctx, &marked), bs.renewTrial(ctx))
		if bs.NoticeOf(node.Unavailable) == "" { // else status names the missing key file
			bs.JobResult("checking the backup keys", err)
		}
		if err != nil {
			clock.Sleep(ctx, keysRetry)
		}
	}
}

// markMixed writes mixedMark, once for each newest snapshot that has other recipients than this member.
func (bs *Backups) markMixed(ctx context.Context, marked *string) error {
	b := bs.Newest()
	if b == nil || b.Key == *marked || !bs.Seal.Encrypts() || !bs.isForOthers(b) || shipEpoch(bs.Latest().Observation) != b.Epoch {
		return nil
	}
	err := bs.Store.Put(ctx, mixedMark, []byte(b.Key))
	if err == nil {
		*marked = b.Key
	}
	return err
}

// isForOthers reports that a snapshot is known to have other recipients than this node.
func (bs *Backups) isForOthers(b *cluster.Backup) bool {
	return b.Recipients != bs.Seal.Recipients() && (b.Recipients != "" || b.Encryption == "")
}

// renewTrial has the leader's agent try its keys if anything has changed.
func (bs *Backups) renewTrial(ctx context.Context) error {
	s := bs.Latest()
	known, _ := bs.catalog.Snapshots()
	if !s.Report.Keeper || len(known) == 0 {
		return nil
	}
	last := bs.lastTrial()
	next := &keyTrial{files: bs.Seal.Digest(), catalog: fmt.Sprint(known[0].Key, len(known), bs.catalog.purges.Load(), s.Report.Etcd.Term, bs.mixedKeys(s.Observation)), opens: map[string]bool{}}
	if next.files != last.files {
		last, known = new(keyTrial), nil // so that the signatures are checked again too
	} else if next.catalog == last.catalog {
		return nil
	}
	marked, err := bs.Store.Read(ctx, mixedMark)
	if next.marked = string(marked); err == nil || errors.Is(err, store.ErrNotFound) {
		err = bs.tryKeys(ctx, known, last, next)
	}
	if err == nil {
		bs.trial.Store(next)
	}
	return err
}

// tryKeys fills in next. It reads neither the known manifests nor the snapshots of the last trial again.
func (bs *Backups) tryKeys(ctx context.Context, known []cluster.Backup, last, next *keyTrial) (err error) {
	all, problems := known, []backup.Problem(nil)
	if bs.Seal.Verifies() { // the catalog lacks the untrusted ones
		if all, problems, err = backup.List(ctx, bs.Sealed(), known...); err != nil {
			return err
		}
	}
	locked := slice.Pick(problems, func(p backup.Problem) (string, bool) { return p.Key, errors.Is(p.Err, backup.ErrUntrusted) })
	byRecipients := map[string]bool{} // one snapshot answers for all with its recipients
	for i, b := range all {
		if b.Encryption != "" && bs.Seal.Decrypts() {
			opens, tried := last.opens[b.Key]
			if !tried && b.Recipients != "" {
				opens, tried = byRecipients[b.Recipients]
			}
			if !tried {
				if opens, err = backup.CanDecrypt(ctx, bs.Sealed(), b); err != nil && i == 0 {
					return err
				} else if err != nil { // an older one may be archived, which says nothing about the keys
					continue
				}
			}
			next.opens[b.Key], byRecipients[b.Recipients] = opens, opens
		}
		if next.failsOn(b) || b.Encryption != "" && !bs.Seal.Decrypts() && !bs.Seal.Encrypts() || bs.Seal.Refuses(b.Signer) {
			locked = append(locked, b.Key)
		}
	}
	next.reach = describeReach(bs.Name, all, locked)
	return nil
}

// describeReach names the first snapshot after the locked ones whose log needs no other keys. all is newest first.
func describeReach(name string, all []cluster.Backup, locked []string) string {
	if len(locked) == 0 {
		return ""
	}
	last, reach := slices.MaxFunc(locked, backup.CompareKeys), "do not reach every snapshot"
	for _, b := range all {
		if b.MixedKeys || slices.Contains(locked, b.Key) || backup.CompareKeys(b.Key, last) < 0 {
			break
		}
		reach = fmt.Sprintf("reach back to %s (revision %d)", b.At.UTC().Format(time.RFC3339), b.Revision)
	}
	return fmt.Sprintf("the backup keys of %s %s; snapshots that need other keys: %d", name, reach, len(locked))
}
