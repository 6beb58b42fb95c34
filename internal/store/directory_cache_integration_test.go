//go:build integration

package store_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"github.com/quorate/quorate/internal/store"
)

// cachingNode is a directory as Linux's NFS client shows it by default. It remembers that a name
// is absent until the directory is opened. The real client also forgets after up to a minute.
type cachingNode struct {
	fs.LoopbackNode
	absent sync.Map
}

func (n *cachingNode) WrapChild(context.Context, fs.InodeEmbedder) fs.InodeEmbedder {
	return &cachingNode{RootData: n.RootData}
}

func (n *cachingNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	if _, isCached := n.absent.Load(name); isCached {
		return nil, syscall.ENOENT
	}
	child, errno := n.LoopbackNode.Lookup(ctx, name, out)
	if errno == syscall.ENOENT {
		n.absent.Store(name, true)
	}
	return child, errno
}

func (n *cachingNode) OpendirHandle(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	n.absent.Clear()
	return n.LoopbackNode.OpendirHandle(ctx, flags)
}

// TestShareShowsNewObjects: whatever a machine has found absent, each kind of request sees it once another machine has created it.
func TestShareShowsNewObjects(t *testing.T) {
	ctx, server, share := t.Context(), t.TempDir(), t.TempDir()
	mount, err := fs.Mount(share, &cachingNode{RootData: &fs.LoopbackRoot{Path: server}}, &fs.Options{DirectMountStrict: true})
	must(t, err)
	t.Cleanup(func() { must(t, mount.Unmount()) })
	writer, err := store.Open(ctx, "file://"+server, "c")
	must(t, err)
	reader, err := store.Open(ctx, "file://"+share, "c")
	must(t, err)
	requests := []func(folder, key string) error{
		func(_, key string) error { _, err := reader.Read(ctx, key); return err },
		func(_, key string) error { _, err := reader.Size(ctx, key); return err },
		func(folder, key string) error {
			last, err := reader.LastKey(ctx, folder)
			if err == nil && last != key {
				return store.ErrNotFound
			}
			return err
		},
	}
	random := rand.New(rand.NewPCG(1, 1))
	for i := range 100 {
		folder := ""
		for range 1 + random.IntN(4) {
			folder += fmt.Sprint("d", random.IntN(3), "/")
		}
		key := fmt.Sprintf("%s%03d", folder, i)
		if err := requests[random.IntN(len(requests))](folder, key); !errors.Is(err, store.ErrNotFound) {
			t.Fatalf("%s, before it exists: %v", key, err)
		}
		must(t, writer.Create(ctx, key, []byte("veto")))
		if kind := random.IntN(len(requests)); requests[kind](folder, key) != nil {
			t.Errorf("request %d does not see %s", kind, key)
		}
	}
}
