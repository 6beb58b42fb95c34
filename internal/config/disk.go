package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/volume"
)

// CheckDataDir says why the agent cannot write its own directory. That is only input.Unavailable
// if the directory exists and etcd can write its data.
func (c Config) CheckDataDir() error {
	err := creatable(c.DataDir)
	if err != nil && unix.Access(c.DataDir, unix.R_OK|unix.X_OK) == nil && creatable(c.EtcdDataDir) == nil {
		return input.Unavailable(err)
	}
	return err
}

// creatable says why dir could not be used or made, without making it: the
// nearest directory that exists must be writable for this process.
func creatable(dir string) error { return creatableBy(dir, volume.Writable) }

func creatableBy(dir string, writable func(string) error) error {
	switch {
	case dir == "":
		return errors.New("empty")
	case !filepath.IsAbs(dir):
		return fmt.Errorf("%s: want an absolute path", dir)
	}
	for at := filepath.Clean(dir); ; at = filepath.Dir(at) {
		info, err := os.Stat(at)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, unix.ENOTDIR):
			if _, err := os.Lstat(at); err == nil {
				return fmt.Errorf("%s is a broken symbolic link", at)
			}
			continue // the root exists, so this ends
		case err != nil:
			return err
		case !info.IsDir():
			return fmt.Errorf("%s is not a directory", at)
		}
		if err := writable(at); err != nil {
			return fmt.Errorf("%s is not writable: %w", at, err)
		}
		return nil
	}
}
