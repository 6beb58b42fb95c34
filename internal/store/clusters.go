package store

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/sys/slice"
	"gocloud.dev/blob"
)

// mostFolders bounds the requests of Clusters in a bucket that holds other things too.
const mostFolders = 100

// Clusters returns the sorted names of the clusters that have a ledger or backups under
// the store's prefix. It is for messages: it looks into the first 100 folders only.
// inside reports that the prefix is itself one cluster's folder.
func (s *Store) Clusters(ctx context.Context) (names []string, inside bool, err error) {
	ctx, cancel := limited(ctx)
	defer cancel()
	list := func(folder string) ([]string, error) {
		all, err := await(ctx, s.slots, func() ([]string, error) {
			return s.back.Folders(ctx, strings.TrimPrefix(s.at.prefix+"/"+folder, "/"))
		})
		return all, s.wrap("listing", "clusters", err)
	}
	top, err := list("")
	slices.Sort(top)
	for _, name := range top[:min(len(top), mostFolders)] {
		below, err := list(name + "/")
		if ctx.Err() != nil {
			return nil, false, err
		}
		if checkCluster(name) == nil && (slices.Contains(below, "ledger") || slices.Contains(below, "backups")) {
			names = append(names, name)
		}
	}
	return names, slices.Contains(top, "ledger"), err
}

func (b *bucket) Folders(ctx context.Context, prefix string) (names []string, err error) {
	b.tally.add("list")
	objects, _, err := b.blob.ListPage(ctx, blob.FirstPageToken, pageSize, &blob.ListOptions{Prefix: prefix, Delimiter: "/"})
	return slice.Pick(objects, func(o *blob.ListObject) (string, bool) {
		return strings.TrimSuffix(strings.TrimPrefix(o.Key, prefix), "/"), o.IsDir
	}), err
}

func (d *directory) Folders(_ context.Context, prefix string) (names []string, err error) {
	d.tally.add("list")
	if err := d.checkRoot(); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(d.place(prefix))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if name, ok := segment(e.Name()); ok && e.IsDir() {
			names = append(names, name)
		}
	}
	return names, err
}
