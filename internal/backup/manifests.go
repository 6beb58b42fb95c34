package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/format"
)

// ErrUnread marks an older manifest that the store fails to return, for example because it is
// archived, or that a newer release wrote. The backup may be intact.
var ErrUnread = errors.New("it cannot be read now")

// manifestsAtOnce is how many manifests are read concurrently.
const manifestsAtOnce = 16

// List reads every manifest, newest first by cluster.CompareBackups. One that is damaged, untrusted
// or ErrUnread is a Problem. If the store fails to return one that may be the newest, that is an error.
// A manifest never changes, so those that the caller knows are not read again.
func List(ctx context.Context, st Store, known ...cluster.Backup) ([]cluster.Backup, []Problem, error) {
	return listUnder(ctx, st, prefix, known, nil)
}

// ListBackTo is List from the newest snapshot back to the first usable one of which enough is true.
// To plan its reads, it also asks enough about the results of Named.
func ListBackTo(ctx context.Context, st Store, enough func(cluster.Backup) bool) ([]cluster.Backup, []Problem, error) {
	return listUnder(ctx, st, prefix, nil, enough)
}

// Is returns an argument for ListBackTo that ends at the snapshot with that key. Without a key, it lists all.
func Is(key string) func(cluster.Backup) bool {
	named, known := Named(key)
	if !known {
		return nil
	}
	return func(b cluster.Backup) bool { return b.Key == key || b == named }
}

// ListSalvaged is List for the snapshots of an epoch's salvaged histories, or with 0 of all.
func ListSalvaged(ctx context.Context, st Store, epoch cluster.Epoch) ([]cluster.Backup, []Problem, error) {
	under := cluster.SalvagePrefix + prefix
	if epoch > 0 {
		under += fmt.Sprintf("%010d/", epoch)
	}
	all, problems, err := listUnder(ctx, st, under, nil, nil)
	if i := slices.IndexFunc(problems, Problem.IsUnread); i >= 0 { // each is the only snapshot of its history
		return nil, nil, problems[i].Err
	}
	return all, problems, err
}

// IsUnread reports that the problem is ErrUnread.
func (p Problem) IsUnread() bool { return errors.Is(p.Err, ErrUnread) }

func listUnder(ctx context.Context, st Store, prefix string, known []cluster.Backup, enough func(cluster.Backup) bool) ([]cluster.Backup, []Problem, error) {
	keys, objects, err := manifestsUnder(ctx, st, prefix)
	if err != nil {
		return nil, nil, err
	}
	m := manifests{st: st, known: map[string]cluster.Backup{}}
	for _, b := range known {
		m.known[b.Key] = b
	}
	for least := 1; len(keys) > 0 && (enough == nil || !slices.ContainsFunc(m.usable, enough)); least *= 2 {
		n := toRead(keys, least, enough)
		for some := range slices.Chunk(keys[:n], manifestsAtOnce) {
			if err := m.read(ctx, some); err != nil {
				return nil, nil, err
			}
		}
		keys = keys[n:]
	}
	clearReleased(m.usable, objects)
	sortNewestFirst(m.usable)
	slices.Reverse(m.problems)
	return m.usable, m.problems, nil
}

// toRead returns how many keys to read next. It never separates snapshots of one revision, because
// only their manifests order them.
func toRead(keys []string, least int, enough func(cluster.Backup) bool) int {
	for n := least; enough != nil && n < len(keys); n++ {
		last, _ := Named(keys[n-1])
		if next, _ := Named(keys[n]); enough(last) && reachOf(next) != reachOf(last) {
			return n
		}
	}
	return len(keys)
}

// manifests are those that have been read, the newest key first.
type manifests struct {
	st       Store
	known    map[string]cluster.Backup
	usable   []cluster.Backup
	problems []Problem
}

func (m *manifests) read(ctx context.Context, keys []string) error {
	data, failed := async.Try(keys, func(key string) ([]byte, error) {
		if _, known := m.known[key]; known {
			return nil, nil
		}
		return m.st.Read(ctx, key)
	})
	for i, key := range keys {
		b, known := m.known[key]
		err := failed[i]
		if !known && err == nil {
			b, err = openManifest(m.st, key, data[i])
		}
		switch {
		case err == nil:
			m.usable = append(m.usable, b)
		case errors.Is(err, ErrDamaged), errors.Is(err, ErrUntrusted):
			m.problems = append(m.problems, Problem{Key: key, Err: err})
		case errors.Is(err, store.ErrNotFound): // pruned since it was listed
		case failed[i] == nil && !(errors.Is(err, format.ErrNewer) && m.hasNewerThan(key)):
			return err
		case ctx.Err() == nil && m.hasNewerThan(key):
			m.problems = append(m.problems, Problem{Key: key, Err: fmt.Errorf("%w: %w", ErrUnread, err)})
		default:
			return fmt.Errorf("reading manifest %s: %w", key, err)
		}
	}
	return nil
}

// hasNewerThan reports that a usable snapshot is newer. At the same revision, it allows for a wrong clock.
func (m *manifests) hasNewerThan(key string) bool {
	b, _ := Named(key)
	return len(m.usable) > 0 && (reachOf(m.usable[0]) != reachOf(b) || m.usable[0].At.Sub(b.At) > 12*time.Hour)
}
