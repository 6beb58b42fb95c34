package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/slice"
)

const (
	prefix         = "backups/"
	objectSuffix   = ".db.zst"
	sealedSuffix   = ".age" // behind objectSuffix, of an encrypted object
	manifestSuffix = ".json"

	// largest is no database of etcd's, by far. Whoever asks whether a disk has room
	// adds to the size, and multiplies it.
	largest = 1 << 50
)

// ours is how the package names both objects of a backup. Nothing else under
// the prefix is ever read or deleted.
var ours = regexp.MustCompile(`^(?:` + cluster.SalvagePrefix + `)?backups/(\d{10,})/(\d{8}T\d{6}Z)-(\d+)-[0-9a-f]{16}(?:-h([1-9]\d{0,8}))?(\.db\.zst(\.age)?|\.json)$`)

// keyTime is how a key tells when its backup was taken.
const keyTime = "20060102T150405Z"

func newStem(epoch cluster.Epoch, at time.Time, revision int64, nonce string) string {
	name := fmt.Sprintf("%s-%d-%s", at.Format(keyTime), revision, nonce)
	return path.Join(prefix, fmt.Sprintf("%010d", epoch), name)
}

// historySuffix ends the names of a history's snapshots and notes; history 0 has none.
func historySuffix(h cluster.History) string {
	if h == 0 {
		return ""
	}
	return fmt.Sprintf("-h%d", h)
}

func parseHistory(digits string) cluster.History {
	n, _ := strconv.Atoi(digits)
	return cluster.History(n)
}

// IsKey says that a key is one of a backup, that is of its manifest.
func IsKey(key string) bool { return ours.MatchString(key) && strings.HasSuffix(key, manifestSuffix) }

// CompareKeys orders manifests by what their keys tell: epoch, history and revision, and only
// then the time, for a clock that was once ahead would hide all that comes after it. A
// key that is no backup's comes before all that are. Keys do not tell the Raft index, so choose
// among snapshots of one revision with cluster.CompareBackups.
func CompareKeys(a, b string) int {
	one, _ := Named(a)
	other, _ := Named(b)
	return cmp.Or(reachOf(one).compare(reachOf(other)), strings.Compare(a, b))
}

// Named is what the key of a backup's manifest, or object, tells of it, even when that
// is unreadable: epoch, revision and time. Not known is what is no backup's key.
func Named(key string) (b cluster.Backup, known bool) {
	m := ours.FindStringSubmatch(key)
	if m == nil {
		return b, false
	}
	epoch, _ := strconv.ParseUint(m[1], 10, 64)
	b.Epoch = cluster.Epoch(epoch)
	b.At, _ = time.Parse(keyTime, m[2])
	b.Revision, _ = strconv.ParseInt(m[3], 10, 64)
	b.History = parseHistory(m[4])
	return b, true
}

func isObject(key string) bool {
	return ours.MatchString(key) && !strings.HasSuffix(key, manifestSuffix)
}

func manifestOf(object string) string {
	return strings.TrimSuffix(strings.TrimSuffix(object, sealedSuffix), objectSuffix) + manifestSuffix
}

// Last is the key of the newest manifest that the store lists, and its epoch, which the
// key tells: one request, and nothing is read. Empty: there is none.
func Last(ctx context.Context, st Store) (key string, epoch cluster.Epoch, err error) {
	keys, _, err := manifestsUnder(ctx, st, prefix)
	if len(keys) == 0 {
		return "", 0, err
	}
	b, _ := Named(keys[0])
	return keys[0], b.Epoch, nil
}

// Problem is a backup that cannot be used, and why.
type Problem struct {
	Key string // of the manifest
	Err error
}

func (p Problem) String() string { return p.Key + ": " + p.Err.Error() }

// Read reads one manifest. One that makes no sense is ErrDamaged, one that is
// not signed as it should be ErrUntrusted, one that is not there
// store.ErrNotFound.
func Read(ctx context.Context, st Store, key string) (cluster.Backup, error) {
	data, err := st.Read(ctx, key)
	if err != nil {
		return cluster.Backup{}, fmt.Errorf("reading manifest %s: %w", key, err)
	}
	return openManifest(st, key, data)
}

func openManifest(st Store, key string, data []byte) (cluster.Backup, error) {
	b, err := decodeManifest(data, sealerOf(st))
	if err == nil {
		err = sound(b, key)
	}
	if err != nil {
		return cluster.Backup{}, fmt.Errorf("reading manifest %s: %w", key, err)
	}
	return b, nil
}

// sound checks that a manifest speaks of its own backup, so that nothing it
// says leads to an object that is not the package's, and that it claims of epoch,
// revision and time what its key does: where nothing is signed, one flipped bit would
// take the log behind it away. What does not fit is ErrDamaged.
func sound(b cluster.Backup, key string) error {
	switch named, _ := Named(key); {
	case b.Key != key || !IsKey(key):
		return fmt.Errorf("%w: the manifest gives its own key as %q", ErrDamaged, b.Key)
	case !isObject(b.Object) || manifestOf(b.Object) != key || strings.HasSuffix(b.Object, sealedSuffix) != (b.Encryption != ""):
		return fmt.Errorf("%w: the manifest names an unexpected object, %q", ErrDamaged, b.Object)
	case !strings.HasPrefix(key, named.History.Prefix()+newStem(b.Epoch, b.At.UTC(), b.Revision, "")):
		return fmt.Errorf("%w: the manifest's contents (epoch %d, revision %d, taken at %s) do not match its key", ErrDamaged, b.Epoch, b.Revision, b.At.UTC().Format(time.RFC3339))
	case b.History != named.History:
		return fmt.Errorf("%w: the manifest's history %d does not match its key", ErrDamaged, b.History)
	case b.Size <= 0 || b.StoredSize <= 0 || b.SHA256 == "" || b.StoredSHA == "":
		return fmt.Errorf("%w: size or hash is missing", ErrDamaged)
	case b.Size > largest || b.StoredSize > largest:
		return fmt.Errorf("%w: the manifest's size (%d bytes, %d stored) is too large for an etcd database", ErrDamaged, b.Size, b.StoredSize)
	}
	return nil
}

// Seeded reads the backup that a charter's seed names, and holds the manifest
// to the hash in the charter.
func Seeded(ctx context.Context, st Store, seed cluster.Seed) (cluster.Backup, error) {
	if seed.Kind != cluster.SeedBackup {
		return cluster.Backup{}, fmt.Errorf("reading the restore source: it is %q, not a backup", seed.Kind)
	}
	b, err := Read(ctx, st, seed.Backup)
	if err != nil {
		return cluster.Backup{}, fmt.Errorf("reading the restore source: %w", err)
	}
	if b.SHA256 != seed.SHA256 {
		return cluster.Backup{}, fmt.Errorf("reading the restore source %s: %w: its SHA-256 is %s, but the bootstrap record expects %s", b.Key, ErrDamaged, b.SHA256, seed.SHA256)
	}
	return b, nil
}

func sortNewestFirst(backups []cluster.Backup) {
	slices.SortFunc(backups, func(a, b cluster.Backup) int { return cluster.CompareBackups(b, a) })
}

// Newest returns an epoch's usable manifest with the newest key, and reads no older one. Its key is
// empty if there is none.
func Newest(ctx context.Context, st Store, epoch cluster.Epoch) (cluster.Backup, error) {
	keys, err := ManifestKeys(ctx, st, epoch)
	if err != nil {
		return cluster.Backup{}, err
	}
	return firstUsable(ctx, st, keys)
}

// ManifestKeys lists an epoch's manifests, the newest key first.
func ManifestKeys(ctx context.Context, st Store, epoch cluster.Epoch) ([]string, error) {
	keys, _, err := manifestsUnder(ctx, st, fmt.Sprintf("%s%010d/", prefix, epoch))
	return keys, err
}

func manifestsUnder(ctx context.Context, st Store, prefix string) (keys []string, objects []store.Object, err error) {
	if objects, err = st.List(ctx, prefix); err != nil {
		return nil, nil, fmt.Errorf("listing backups: %w", err)
	}
	keys = slice.Where(slice.Map(objects, func(o store.Object) string { return o.Key }), IsKey)
	slices.SortFunc(keys, func(a, b string) int { return CompareKeys(b, a) })
	return keys, objects, nil
}

func firstUsable(ctx context.Context, st Store, keys []string) (cluster.Backup, error) {
	for _, key := range keys {
		b, err := Read(ctx, st, key)
		if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrUntrusted) && !errors.Is(err, store.ErrNotFound) {
			return b, err
		}
	}
	return cluster.Backup{}, nil
}
