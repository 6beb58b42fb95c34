package backup

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
)

// A snapshot's name is in its manifest. It is thus signed and copied with it, and no pruner sees the
// snapshot without it. Manifests never change, so a release is a marker beside the manifest.
const (
	releasedSuffix = ".released"
	// releaseAge is how long a marker stays at least, so that a second store that was down still gets it.
	releaseAge = 90 * 24 * time.Hour
)

var (
	nameForm  = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9._-]{0,62}$`)
	timeWords = []string{"now", "today", "yesterday", "tomorrow", "latest", "newest", "oldest"}
)

// CheckName refuses a snapshot name that is malformed, or could be read as a revision or a time.
func CheckName(name string) error {
	switch {
	case !nameForm.MatchString(name):
		return fmt.Errorf("%q: want up to 63 letters, digits, dots, dashes and underscores; the first must be a letter, so that --at cannot read the name as a revision or a time", name)
	case slices.Contains(timeWords, strings.ToLower(name)):
		return fmt.Errorf("%q reads as a time; choose another name, such as before-upgrade", name)
	}
	return nil
}

// ErrNoSuchName says that no usable snapshot has a name.
var ErrNoSuchName = errors.New("no snapshot is named")

// ByName returns the first snapshot of that name, or ErrNoSuchName with the names that exist.
func ByName(all []cluster.Backup, name string) (cluster.Backup, error) {
	var names []string
	for _, b := range all {
		switch b.Name {
		case "":
		case name:
			return b, nil
		default:
			names = append(names, b.Name)
		}
	}
	if len(names) == 0 {
		return cluster.Backup{}, fmt.Errorf("%w %q; `quorate backup create --keep NAME` makes a named one", ErrNoSuchName, name)
	}
	return cluster.Backup{}, fmt.Errorf("%w %q; the names are %s", ErrNoSuchName, name, strings.Join(names, ", "))
}

// Release leaves the snapshot of that name to retention, and returns it. It deletes nothing.
func Release(ctx context.Context, st Store, name string) (cluster.Backup, error) {
	all, problems, err := List(ctx, st)
	if err != nil {
		return cluster.Backup{}, err
	}
	b, err := ByName(all, name)
	if err != nil {
		if len(problems) > 0 {
			err = fmt.Errorf("%w; it may be among the unusable manifests, such as %s", err, problems[0])
		}
		return b, err
	}
	if err := st.Create(ctx, ReleaseKey(b.Key), []byte("\n")); err != nil && !errors.Is(err, store.ErrExists) {
		return b, fmt.Errorf("releasing %s: %w", name, err)
	}
	return b, nil
}

// ReleaseKey is the object that says that a manifest's name has been released.
func ReleaseKey(manifest string) string {
	return strings.TrimSuffix(manifest, manifestSuffix) + releasedSuffix
}

// clearReleased removes the names that a listing shows to be released.
func clearReleased(all []cluster.Backup, listed []store.Object) {
	for i, b := range all {
		if b.Name == "" {
			continue
		}
		if key := ReleaseKey(b.Key); slices.ContainsFunc(listed, func(o store.Object) bool { return o.Key == key }) {
			all[i].Name = ""
		}
	}
}

// releasedManifest returns the manifest that a marker belongs to.
func releasedManifest(key string) (manifest string, isMarker bool) {
	stem, found := strings.CutSuffix(key, releasedSuffix)
	return stem + manifestSuffix, found && IsKey(stem+manifestSuffix)
}
