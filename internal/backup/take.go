package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/store"
)

// UnknownKeys is Backup.Keys when the keys could not be counted.
const UnknownKeys = -1

// Source is one etcd member to copy from. Every call goes to the same member:
// what Status says is in its database is what Snapshot must hold.
type Source interface {
	// Healthy is nil once a quorum has confirmed a read there: the member then holds
	// all that anybody was acknowledged before.
	Healthy(ctx context.Context) error
	// Status is the member's state; Applied and Revision are of its own
	// database, which may be behind the leader's.
	Status(ctx context.Context) (cluster.EtcdState, error)
	// Snapshot streams the database followed by the 32 bytes of its SHA-256,
	// as etcd's Maintenance.Snapshot does. The caller closes it.
	Snapshot(ctx context.Context) (io.ReadCloser, error)
	// KeyCount counts the keys at a revision, 0 for the current one. A
	// compacted revision is rpctypes.ErrCompacted.
	KeyCount(ctx context.Context, rev int64) (int64, error)
}

// Meta is what a backup says of itself that etcd cannot tell.
type Meta struct {
	Cluster    string
	Epoch      cluster.Epoch
	By         string // the node that takes it
	Now        time.Time
	History    cluster.History
	Fork       cluster.Fork // without entries if this snapshot starts the history
	WALDir     string       // the member's; empty if its data is not on this machine
	BackupOnly bool         `json:",omitempty"`
	MixedKeys  bool         `json:",omitempty"`
	Name       string       `json:",omitempty"`
}

// Take copies the member's database into the store and returns the manifest.
// The backup exists from the moment the manifest is written. A crash or an
// error before leaves at most an object without a manifest, for Sweep; an
// error after may hide that the backup was made, which does no harm.
func (l Live) Take(ctx context.Context, src Source, st Store, meta Meta) (cluster.Backup, error) {
	catchUp(ctx, src)
	state, err := src.Status(ctx)
	if err != nil {
		return cluster.Backup{}, fmt.Errorf("asking etcd for its status: %w", err)
	}
	b, err := describe(state, meta, sealerOf(st))
	if err != nil {
		return cluster.Backup{}, err
	}
	b.Keys = countKeys(ctx, src, state.Revision)
	if err := l.upload(ctx, src, state.DBSize, st, &b); err != nil {
		return cluster.Backup{}, err
	}
	if b.Entries = fingerprint(ctx, src, meta.WALDir); b.History > 0 {
		b.Fork.Entries = cmp.Or(b.Fork.Entries, b.Entries)
	}
	if err := writeManifest(ctx, st, b); err != nil {
		return cluster.Backup{}, err
	}
	return b, note(ctx, st, b)
}

// fingerprint returns the member's newest entries, or nothing if they cannot be read: a
// member with a bad WAL needs its backup all the more.
func fingerprint(ctx context.Context, src Source, walDir string) (f cluster.Fingerprint) {
	if walDir == "" {
		return f
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if now, err := src.Status(ctx); err == nil {
		f, _ = raftlog.Newest(ctx, walDir, raftlog.Applied{Index: now.Applied, Term: now.Term})
	}
	return f
}

// catchUp lets a member that is behind apply what was acknowledged before, so that the
// backup has the last write of who asks for it. Without a quorum there is no more to wait for.
func catchUp(ctx context.Context, src Source) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	_ = src.Healthy(ctx)
}

// describe records the state from before the stream begins, so that the
// snapshot holds at least what the manifest says.
func describe(state cluster.EtcdState, meta Meta, keys *seal.Sealer) (cluster.Backup, error) {
	at := meta.Now.UTC()
	stem := meta.History.Prefix() + newStem(meta.Epoch, at, state.Revision, fmt.Sprintf("%016x", rand.Uint64())) + historySuffix(meta.History)
	b := cluster.Backup{
		Key:         stem + manifestSuffix,
		Object:      stem + objectSuffix,
		Name:        meta.Name,
		Cluster:     meta.Cluster,
		Epoch:       meta.Epoch,
		History:     meta.History,
		Fork:        meta.Fork,
		Revision:    state.Revision,
		Index:       state.Applied,
		Term:        state.Term,
		Etcd:        state.Version,
		ClusterID:   state.ClusterID,
		Compression: compression,
		By:          meta.By,
		BackupOnly:  meta.BackupOnly,
		At:          at,
		Recipients:  keys.Recipients(),
		MixedKeys:   meta.MixedKeys,
	}
	if keys.Encrypts() {
		b.Object, b.Encryption = b.Object+sealedSuffix, encryption
	}
	var err error
	b.Signer, err = keys.Signer()
	return b, err
}

// countKeys is for people and for the flag "this backup is empty": a backup is
// never given up because its keys could not be counted (no right to, no time).
func countKeys(ctx context.Context, src Source, rev int64) int64 {
	n, err := src.KeyCount(ctx, rev)
	if errors.Is(err, rpctypes.ErrCompacted) {
		n, err = src.KeyCount(ctx, 0)
	}
	if err != nil {
		return UnknownKeys
	}
	return n
}

// storeStopped stores a snapshot that no running etcd holds open, and then its manifest.
func storeStopped(ctx context.Context, st Store, snapshot io.ReadCloser, b cluster.Backup) (cluster.Backup, error) {
	p, err := openPacker(ctx, func(context.Context) (io.ReadCloser, error) { return snapshot, nil }, sealerOf(st))
	if err != nil {
		return b, err
	}
	defer p.Close()
	if err := storePacked(ctx, st, p, p, &b); err != nil {
		return b, err
	}
	return b, writeManifest(ctx, st, b)
}

// storePacked uploads object, which has the bytes of p, and fills in sizes and hashes.
func storePacked(ctx context.Context, st Store, object io.Reader, p *packer, b *cluster.Backup) error {
	sent := newTally()
	stored, err := st.Upload(ctx, b.Object, io.TeeReader(object, &sent))
	if err != nil {
		return fmt.Errorf("uploading %s: %w", b.Object, err)
	}
	if !p.done || stored != p.size {
		return fmt.Errorf("uploading %s: the store accepted %d of %d bytes", b.Object, stored, p.size)
	}
	b.Size, b.SHA256 = p.feed.db.n, p.feed.db.sum()
	b.StoredSize, b.StoredSHA = sent.n, sent.sum()
	return nil
}

// writeManifest makes the backup exist. "Already there" can only be our own
// write whose reply was lost, because the key holds a nonce; it is read back
// all the same.
func writeManifest(ctx context.Context, st Store, b cluster.Backup) error {
	data, err := encodeManifest(b, sealerOf(st))
	if err != nil {
		return fmt.Errorf("encoding manifest %s: %w", b.Key, err)
	}
	err = st.Create(ctx, b.Key, data)
	if errors.Is(err, store.ErrExists) {
		var there []byte
		if there, err = st.Read(ctx, b.Key); err == nil && !bytes.Equal(there, data) {
			err = errors.New("a different manifest already has this key")
		}
	}
	if err != nil {
		return fmt.Errorf("writing manifest %s: %w", b.Key, err)
	}
	return nil
}
