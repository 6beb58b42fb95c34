package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// Copy brings into a second store what it lacks of the first: backups, the log,
// notes. It needs no keys: bytes are copied as they are, and a snapshot is held
// to its manifest's hash on the way, so damage does not spread. A manifest
// follows its object, and segments come in their order, so whatever ends it, the
// copy holds only what can be restored. One object that cannot be copied does not
// stop the others, and a chain that differs is left as it is. Nothing is deleted. What has failed is noted in late, unless that
// is nil, and fails again without a try until it is due.
func Copy(ctx context.Context, from, to Store, late Late) (done int, err error) {
	return copyParts(ctx, from, to, late, copyBackups, copyLog)
}

// CopySnapshots is Copy without the log, which is expensive to list.
func CopySnapshots(ctx context.Context, from, to Store, late Late) (done int, err error) {
	return copyParts(ctx, from, to, late, copyBackups)
}

// copyParts copies the parts in order. The notes come last, because they say what must be there, and
// only once it is, but for damage.
func copyParts(ctx context.Context, from, to Store, late Late, parts ...func(context.Context, Store, Store, Late) (int, []error)) (done int, err error) {
	notes, err := lacking(ctx, from, to, notePrefix) // before what they speak of grows
	if err != nil {
		return 0, err
	}
	var errs []error
	for _, part := range parts {
		n, failed := part(ctx, from, to, late)
		done, errs = done+n, append(errs, failed...)
	}
	if OnlyDamage(errors.Join(errs...)) {
		n, failed := copyThese(ctx, from, to, notes, late)
		done, errs = done+n, append(errs, failed...)
	}
	return done, errors.Join(errs...)
}

// OnlyDamage reports that a Copy has brought over everything but what is damaged in the source.
func OnlyDamage(err error) bool {
	if all, joined := err.(interface{ Unwrap() []error }); joined {
		return !slices.ContainsFunc(all.Unwrap(), func(err error) bool { return !OnlyDamage(err) })
	}
	return err == nil || errors.Is(err, ErrDamaged) || errors.Is(err, errNoObject)
}

func copyBackups(ctx context.Context, from, to Store, late Late) (int, []error) {
	missing, err := lacking(ctx, from, to, prefix)
	if err != nil {
		return 0, []error{err}
	}
	return copyThese(ctx, from, to, slices.DeleteFunc(missing, func(key string) bool { return declines(to, key) }), late)
}

// copyThese copies what it can.
func copyThese(ctx context.Context, from, to Store, keys []string, late Late) (done int, errs []error) {
	for _, key := range keys {
		err := late.try(ctx, key, func() error { return copyOne(ctx, from, to, key) })
		if err == nil {
			done++
			continue
		}
		if errs = append(errs, fmt.Errorf("copying %s: %w", key, err)); ctx.Err() != nil {
			break
		}
	}
	return done, errs
}

// Late is what could not be copied, by key: a backup that is damaged shows it only
// once all of it has been read.
type Late map[string]setback

type setback struct {
	err   error
	pause time.Duration
	until time.Time
}

// The pauses before an object is tried again.
const (
	lateMin  = 20 * time.Second
	lateMax  = time.Hour
	lateRoom = 10 * time.Minute // of what may not be damaged: a store may have room again
)

// FailedSince reports that an object was tried in vain at that time or later.
func (l Late) FailedSince(t time.Time) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(l)), func(last setback) bool { return !last.until.Add(-last.pause).Before(t) })
}

func (l Late) try(ctx context.Context, key string, do func() error) error {
	last := l[key]
	if time.Now().Before(last.until) {
		return last.err
	}
	err := do()
	switch {
	case err == nil:
		delete(l, key)
	case l != nil && ctx.Err() == nil:
		most := lateMax
		if !errors.Is(err, ErrDamaged) {
			most = lateRoom
		}
		pause := min(max(2*last.pause, lateMin), most)
		l[key] = setback{err, pause, time.Now().Add(pause)}
	}
	return err
}

// lacking are the objects under the prefix that one store has and the other has
// not, the oldest first and each object before its manifest.
func lacking(ctx context.Context, from, to Store, prefix string) ([]string, error) {
	have, err := from.List(ctx, prefix)
	if err != nil {
		return nil, fmt.Errorf("listing the objects to copy: %w", err)
	}
	there, err := to.List(ctx, prefix)
	if err != nil {
		return nil, fmt.Errorf("listing the destination store: %w", err)
	}
	size := map[string]int64{}
	for _, o := range there {
		size[o.Key] = o.Size
	}
	var all []string
	for _, o := range have {
		n, there := size[o.Key]
		if there && prefix == notePrefix && n > o.Size { // they never change: the shorter one is cut off
			continue
		}
		if (!there || n != o.Size) && !isOrphan(o.Key, have) {
			all = append(all, o.Key)
		}
	}
	slices.SortStableFunc(all, func(a, b string) int { return strings.Compare(orderOf(a), orderOf(b)) })
	return all, nil
}

// isOrphan says that an object's manifest is not there: it is being uploaded, or
// is rubbish.
func isOrphan(key string, have []store.Object) bool {
	if !isObject(key) {
		return false
	}
	_, found := slices.BinarySearchFunc(have, manifestOf(key), func(o store.Object, key string) int { return strings.Compare(o.Key, key) })
	return !found
}

// orderOf sorts a manifest behind its object.
func orderOf(key string) string {
	if IsKey(key) {
		return strings.TrimSuffix(key, manifestSuffix) + "~"
	}
	return key
}

func copyOne(ctx context.Context, from, to Store, key string) error {
	switch {
	case IsKey(key):
		return copyManifest(ctx, from, to, key)
	case isObject(key):
		b, _, err := peekAt(ctx, from, manifestOf(key)) // a damaged object is not copied
		if err != nil {
			return err
		}
		return stream(ctx, from, to, key, &b)
	}
	return stream(ctx, from, to, key, nil)
}

// errNoObject follows from another error, that of the object; where there is none, the
// object is gone, or damaged, in the first store.
var errNoObject = errors.New("its snapshot is not in the destination store")

// copyManifest makes a backup exist in the copy, if its object is there. One that exists
// there is left as it is, unless nobody can read it.
func copyManifest(ctx context.Context, from, to Store, key string) error {
	b, data, err := peekAt(ctx, from, key)
	if err != nil {
		return err
	}
	r, err := to.NewReader(ctx, b.Object)
	if errors.Is(err, store.ErrNotFound) {
		return errNoObject
	}
	if err != nil {
		return fmt.Errorf("looking for its snapshot in the destination store: %w", err)
	}
	r.Close()
	if err := to.Create(ctx, key, data); !errors.Is(err, store.ErrExists) {
		return err
	}
	there, err := to.Read(ctx, key)
	if err != nil {
		return err
	}
	if _, err = peek(there); errors.Is(err, ErrDamaged) {
		_, err = to.Upload(ctx, key, bytes.NewReader(data))
	}
	return err
}

// peekAt is peek for a stored manifest, whose bytes it returns too.
func peekAt(ctx context.Context, st Store, key string) (b cluster.Backup, data []byte, err error) {
	if data, err = st.Read(ctx, key); err == nil {
		b, err = peek(data)
	}
	return b, data, err
}

// peek reads a manifest as it is: whether it is to be trusted is for those to
// say who restore from it.
func peek(data []byte) (cluster.Backup, error) {
	b, err := decodeManifest(data, nil)
	if err != nil {
		return b, fmt.Errorf("its manifest: %w", err)
	}
	return b, sound(b, b.Key)
}

func stream(ctx context.Context, from, to Store, key string, promised *cluster.Backup) error {
	r, err := from.NewReader(ctx, key)
	if errors.Is(err, store.ErrNotFound) { // pruned since it was listed
		return nil
	}
	if err != nil {
		return err
	}
	defer r.Close()
	passed := newTally()
	_, err = to.Upload(ctx, key, &checked{io.TeeReader(r, &passed), &passed, promised})
	return err
}

// checked ends in an error, and not in io.EOF, when what has passed is not what
// was promised: the store then keeps nothing.
type checked struct {
	io.Reader
	passed   *tally
	promised *cluster.Backup // nil: nobody has promised anything
}

func (c *checked) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if err == io.EOF && c.promised != nil && (c.passed.n != c.promised.StoredSize || c.passed.sum() != c.promised.StoredSHA) {
		err = fmt.Errorf("%w: its size or SHA-256 does not match its manifest", ErrDamaged)
	}
	return n, err
}
