package store

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/quorate/quorate/internal/sys/access"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/volume"
)

// inherit gives a new file or directory to the owner of the directory that it is in, if root has made it.
// On a local disk it is that owner's alone, like etcd's own files. A network share's machines may have
// different user IDs, so there a group that may write to the directory gets the same rights, whatever the umask.
func inherit(path string, isDir bool) {
	_ = durable.SameOwner(path)
	parent, err := os.Stat(filepath.Dir(path))
	if err != nil || parent.Mode()&0o020 == 0 || isLocal(filepath.Dir(path)) {
		return
	}
	own, err := os.Stat(path)
	if err != nil || groupOf(own) != groupOf(parent) && os.Chown(path, -1, groupOf(parent)) != nil {
		return
	}
	if !isDir {
		_ = os.Chmod(path, 0o660)
	} else if os.Chmod(path, 0o770|parent.Mode()&fs.ModeSetgid) != nil { // systemd's RestrictSUIDSGID forbids the bit
		_ = os.Chmod(path, 0o770)
	}
}

// lookUp is place for a request that must see what other machines have written. An NFS client remembers for
// a minute that a name is absent, which would hide a veto, but it asks the server again when a directory is opened.
func (d *directory) lookUp(key string) string {
	path := d.place(key)
	if parent, err := os.Open(volume.Nearest(filepath.Dir(path))); err == nil { // otherwise the request fails too
		parent.Close()
	}
	return path
}

// isLocal is a variable because tests cannot mount a share.
var isLocal = volume.IsLocal

func groupOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Gid) }

// CheckAccess says which of the cluster's files in a directory store the current user cannot
// use, and how to repair that. For other stores it returns nil.
func (s *Store) CheckAccess(ctx context.Context) error {
	d, ok := s.back.(*directory)
	if !ok {
		return nil
	}
	top := d.place(s.base)
	denied, _ := await(ctx, s.slots, func() (*access.Denied, error) {
		return access.Check(top, func(path string) access.Need {
			if _, isObject := segment(filepath.Base(path)); !isObject && path != "." || ctx.Err() != nil {
				return access.Nothing
			}
			return access.Read
		}), nil
	})
	if denied == nil {
		return nil
	}
	return fmt.Errorf("%w; run `%s`, or if machines with different user IDs mount it, give it their group and run `chmod -R g+rwX %s`", denied, denied.Remedy(top), top)
}

// RemoveNewDirectories removes the empty directories that this Store has made in a directory store.
func (s *Store) RemoveNewDirectories(ctx context.Context) {
	d, ok := s.back.(*directory)
	if !ok {
		return
	}
	d.mu.Lock()
	made := d.made
	d.made = nil
	d.synced.Clear()
	d.mu.Unlock()
	slices.Sort(made)
	_, _ = await(ctx, s.slots, func() (struct{}, error) {
		for _, dir := range slices.Backward(made) {
			_ = syscall.Rmdir(dir) // it fails if somebody else uses it by now
		}
		return struct{}{}, nil
	})
}

func (d *directory) noteMade(dir string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.made = append(d.made, dir)
}
