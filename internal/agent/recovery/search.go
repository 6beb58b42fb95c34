package recovery

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/durable"
)

// search is one search for a good backup.
type search struct {
	*Recovery
	key    string // the backup that an operator has named; "": the newest good one
	noLog  bool
	keeps  bool   // what is read is kept for a restore on this node
	broken string // why the log behind the one found is not restored to its end

	verified cluster.Backup
}

// Search finds the backup that a node with this disk would recover from: the one at key, or
// without a key the newest good one. verified is a snapshot that an earlier search found good,
// and that is not downloaded again.
func (rc *Recovery) Search(ctx context.Context, d cluster.Disk, key string, noLog bool, verified cluster.Backup) (plan.Backups, error) {
	b := &search{Recovery: rc, key: key, noLog: noLog, keeps: d.State == cluster.DiskEmpty, verified: verified}
	if b.keeps {
		rc.fetching <- struct{}{}
		defer func() { <-rc.fetching }()
	}
	best, outdone, err := b.outdone(ctx, d)
	found := outdone && best.Key != ""
	var problems []backup.Problem
	if err == nil && !outdone {
		best, found, problems, err = b.bestBackup(ctx)
	}
	for _, p := range problems {
		b.Log.Warn("skipping an unusable backup", "key", p.Key, "error", p.Err)
	}
	loss := ""
	if err == nil && found && !outdone {
		loss, err = b.lossOf(ctx, best, problems)
	}
	untrusted := !found && slices.ContainsFunc(problems, func(p backup.Problem) bool { return errors.Is(p.Err, backup.ErrUntrusted) })
	l := plan.Backups{Outdone: outdone, Untrusted: untrusted, Broken: b.broken, Loss: loss}
	switch {
	case err == nil && found:
		l.Backup = cluster.Known(best)
	case err == nil:
		l.Backup = cluster.Absent[cluster.Backup]()
	}
	return l, err
}

func (b *search) lossOf(ctx context.Context, best cluster.Backup, problems []backup.Problem) (string, error) {
	src, err := b.Archive(b.Cluster)
	if err != nil {
		return "", err
	}
	return replay.Loss(ctx, src, best, problems)
}

// bestBackup is the one that an operator has named, if it is good; else the newest
// that is good; with the log behind it, unless the operator wants it as it is.
func (b *search) bestBackup(ctx context.Context) (cluster.Backup, bool, []backup.Problem, error) {
	verify := b.verify
	if b.keeps {
		verify = b.unpack
	}
	if b.key == "" {
		best, found, problems, err := backup.BestBy(ctx, b.Sealed(), b.Cluster, verify)
		if err == nil && found {
			best, err = b.withLog(ctx, best)
		}
		if err == nil && found {
			err = backup.NotOlder(ctx, b.Sealed(), best)
			found = err == nil
		}
		return best, found, problems, err
	}
	named, err := backup.Read(ctx, b.Sealed(), b.key)
	if err == nil {
		err = verify(ctx, named)
	}
	if err == nil && !b.noLog {
		named, err = b.withLog(ctx, named)
	}
	if errors.Is(err, backup.ErrDamaged) {
		return cluster.Backup{}, false, []backup.Problem{{Key: b.key, Err: err}}, nil
	}
	return named, err == nil, nil, err
}

// withLog is a backup with the end of the log behind it that a charter may promise. What is
// damaged there, or gone, the copy may have whole. What is lost all the same this node
// knows from then on to have been stored: nobody goes on with less but by an operator's word.
func (b *search) withLog(ctx context.Context, best cluster.Backup) (cluster.Backup, error) {
	src, err := b.Archive(b.Cluster)
	if err != nil {
		return best, err
	}
	end, why, err := b.behind(ctx, src, best)
	if err == nil && why != "" && b.Backups.MendLog(ctx, src, best, why) {
		end, why, err = b.behind(ctx, src, best)
	}
	if err != nil {
		return best, err
	}
	best.Log = end
	far, err := replay.Reached(ctx, src, best, why)
	if now := best.Stored(); why == "" && now.Farther(far) != now {
		why = fmt.Sprintf("the log continues to index %d of epoch %d, but no usable snapshot leads there", far.Index, far.Epoch)
	}
	if why != "" {
		b.Log.Warn("the stored log cannot be replayed to its end", "backup", best.Key, "index", best.Stored().Index, "why", why)
	}
	b.Contents.HearStored(far)
	b.broken = why
	return best, err
}

// outdone says that no backup, and no log behind one, can hold what the log of this
// disk lacks, and which backup is the newest. Who looks for the one that an operator
// has named is not asked.
func (b *search) outdone(ctx context.Context, d cluster.Disk) (newest cluster.Backup, yes bool, err error) {
	if d.State != cluster.DiskData || d.Damage != "" || b.key != "" {
		return cluster.Backup{}, false, nil
	}
	all, _, err := backup.List(ctx, b.Sealed())
	if err != nil {
		return cluster.Backup{}, false, err
	}
	all = slices.DeleteFunc(all, func(x cluster.Backup) bool { return x.Cluster != b.Cluster })
	if len(all) > 0 {
		newest = all[0]
	}
	if slices.ContainsFunc(all, func(x cluster.Backup) bool { return plan.MayOutrun(x, d) }) {
		return newest, false, nil
	}
	longer, err := b.logMayOutrun(ctx, d)
	return newest, !longer, err
}

// logMayOutrun says that the log in the store may hold what the log of this disk
// lacks. One whose end is damaged may: only reading it tells.
func (rc *Recovery) logMayOutrun(ctx context.Context, d cluster.Disk) (bool, error) {
	src, err := rc.Archive(rc.Cluster)
	if err != nil {
		return false, err
	}
	end, err := src.Log.End(ctx, d.Epoch())
	if errors.Is(err, chain.ErrDamaged) || errors.Is(err, seal.ErrUnsigned) || errors.Is(err, seal.ErrForged) {
		return true, nil
	}
	return plan.MayOutrun(cluster.Backup{Epoch: end.Epoch, Log: end}, d), err
}

// unpacked is the backup that this agent has read whole while it looked for a
// good one, kept because the next charter will most likely name it. It lies
// beside the data as long as this disk is empty and no quorum answers. A next
// agent knows nothing of it, and sweeps it away.
type unpacked struct {
	mu   sync.Mutex
	file *backup.Unpacked // nil: none
}

// take hands it over, with the duty to discard it.
func (u *unpacked) take() *backup.Unpacked {
	u.mu.Lock()
	defer u.mu.Unlock()
	file := u.file
	u.file = nil
	return file
}

func (u *unpacked) keep(file *backup.Unpacked) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.file = file
}

func (u *unpacked) is(b cluster.Backup) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.file.Is(b)
}

// verify reads a backup whole, and keeps nothing.
func (b *search) verify(ctx context.Context, snapshot cluster.Backup) error {
	if v := b.verified; v.Key == snapshot.Key && v.SHA256 == snapshot.SHA256 {
		return nil
	}
	b.sayReading(snapshot)
	return backup.Verify(ctx, b.Sealed(), snapshot)
}

// unpack reads a backup whole into a file that a restore of it takes, unless
// that is there already. Without room for it, it is read all the same: the
// restore says what is missing.
func (b *search) unpack(ctx context.Context, snapshot cluster.Backup) error {
	if b.unpacked.is(snapshot) {
		return nil
	}
	b.discard(b.unpacked.take())
	began := time.Now()
	b.sayReading(snapshot)
	if err := durable.MkdirAll(b.Beside(), 0o700); err != nil {
		return err
	}
	file, err := backup.Unpack(ctx, b.Sealed(), snapshot, filepath.Join(b.Beside(), unpackPrefix+node.Nonce()))
	switch {
	case errors.Is(err, backup.ErrNoRoom):
		b.Log.Warn("not enough free space to keep the verified backup; the restore will download it again", "backup", snapshot.Key, "error", err)
		return b.verify(ctx, snapshot)
	case err == nil:
		b.Log.Info("verified the backup and unpacked it for the restore", "backup", snapshot.Key, "bytes", snapshot.Size, "took", time.Since(began).Round(time.Millisecond))
		b.unpacked.keep(file)
	}
	return err
}

// awaitSearch waits for a search that is downloading the files that a restore would take.
func (rc *Recovery) awaitSearch(ctx context.Context) {
	select {
	case rc.fetching <- struct{}{}:
		<-rc.fetching
	case <-ctx.Done():
	}
}

func (rc *Recovery) sayReading(b cluster.Backup) {
	rc.Log.Info("verifying a backup", "backup", b.Key, "bytes", b.Size)
}

// DiscardUnneeded frees the disk of a backup that no charter will have us restore.
func (rc *Recovery) DiscardUnneeded(o plan.Observation) {
	if o.Disk.State != cluster.DiskEmpty || plan.Led(o) {
		rc.spooled.discard()
		rc.discard(rc.unpacked.take())
	}
}

func (rc *Recovery) discard(file *backup.Unpacked) {
	if err := file.Discard(); err != nil {
		rc.Log.Warn("could not delete an unpacked backup", "error", err)
	}
}
