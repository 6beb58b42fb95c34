package app

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/sys/pki"
)

// KeyFiles are the files of a directory for --keys.
var KeyFiles = slices.Concat(pki.CAFiles, seal.Files)

// GenerateKeys writes KeyFiles to dir: all of them, or none. If one exists, the error is fs.ErrExist.
func GenerateKeys(dir string) error {
	for _, name := range KeyFiles {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return fmt.Errorf("%s: %w; keys are never overwritten", filepath.Join(dir, name), fs.ErrExist)
		}
	}
	if err := seal.Generate(dir); err != nil { // its first file settles a race between two runs
		return err
	}
	err := pki.Init(dir)
	if err != nil {
		for _, name := range KeyFiles {
			if left := os.Remove(filepath.Join(dir, name)); !errors.Is(left, fs.ErrNotExist) {
				err = errors.Join(err, left)
			}
		}
	}
	return err
}
