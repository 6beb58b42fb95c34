// Package weekstore writes a directory store with seven days of a Kubernetes cluster's backups:
// 10,000 objects, 20 writes a second in two segments, and a snapshot every hour. All of it is
// encrypted, signed and valid.
//
// A whole week of that load takes 9 GB. So only the hours that a benchmark reads are busy. The
// others have a hundredth of the segments, but a pack and a snapshot of the full size.
package weekstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
)

const (
	// Cluster is the name of the cluster.
	Cluster = "test"
	// Hours is the Shape.Hours of a week.
	Hours = 7*24 - 1

	// EarlyDeletion is when the namespace team-0 begins to terminate, as the time since Began.
	// It ends just before the second snapshot.
	EarlyDeletion = time.Hour - 10*time.Second
	// LateDeletion is the same for team-1, five days before the end.
	LateDeletion = 47*time.Hour + 55*time.Minute

	// looseHours are the last ones, which are not packed. An agent packs after each restore test.
	looseHours = 5
	// keptFor is the age at which a week is built anew, and not continued.
	keptFor = 6 * time.Hour
)

// Shape says what a store holds.
type Shape struct {
	// Hours is the number of whole hours. Half an hour of log follows them.
	Hours int
	// Spacing is the hours between two snapshots.
	Spacing int
	// Whole says that every hour is busy.
	Whole bool
	// Idle is the number of further objects, which never change.
	Idle int
}

// Week is a store on disk.
type Week struct {
	Shape
	Dir   string `json:"-"`
	Began time.Time
	End   cluster.LogEnd
	// HourBytes is the stored size of a busy hour's log.
	HourBytes int64
}

// StoreDir is the directory for --store.
func (w *Week) StoreDir() string { return filepath.Join(w.Dir, "store") }

// KeyDir is the directory for --backup-key-dir.
func (w *Week) KeyDir() string { return filepath.Join(w.Dir, "keys") }

func (w *Week) stateFile() string { return filepath.Join(w.Dir, "week.json") }

// Sealer has the week's keys.
func (w *Week) Sealer() (*seal.Sealer, error) {
	recipient, err := os.ReadFile(filepath.Join(w.KeyDir(), "recipient.txt"))
	return seal.New(seal.Keys{Recipients: []string{strings.TrimSpace(string(recipient))},
		IdentityFile: filepath.Join(w.KeyDir(), "identity.txt"), SignKeyFile: filepath.Join(w.KeyDir(), "sign.pem")}), err
}

// Build makes a week in dir that ends now. It continues a recent one that it finds there.
// say hears of each day that is written.
func Build(ctx context.Context, dir string, shape Shape, say func(text string)) (*Week, error) {
	w := &Week{Dir: dir}
	state, err := os.ReadFile(w.stateFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	length := time.Duration(shape.Hours) * time.Hour
	isUsable := json.Unmarshal(state, w) == nil && w.Shape == shape && time.Since(w.Began) < length+keptFor
	if err := os.RemoveAll(w.stateFile()); err != nil { // an interrupted run leaves nothing usable
		return nil, err
	}
	if !isUsable {
		w = &Week{Dir: dir, Shape: shape, Began: time.Now().Add(-length - 30*time.Minute).UTC().Truncate(time.Second)}
		if err := errors.Join(os.RemoveAll(w.StoreDir()), os.RemoveAll(w.KeyDir()), seal.Generate(w.KeyDir())); err != nil {
			return nil, err
		}
	}
	if err := w.writeUntil(ctx, time.Now(), say); err != nil {
		return nil, fmt.Errorf("writing a week of backups in %s: %w", dir, err)
	}
	if state, err = json.Marshal(w); err != nil {
		return nil, err
	}
	return w, os.WriteFile(w.stateFile(), state, 0o600)
}

// isBusy is true of the hours around both deletions, and of the unpacked ones.
func (w *Week) isBusy(hour int) bool {
	late := int(LateDeletion / time.Hour)
	return w.Whole || hour <= 1 || hour == late || hour == late+1 || w.isLoose(hour)
}

func (w *Week) isLoose(hour int) bool { return hour >= w.Hours-looseHours }
