package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/volume"
)

const (
	defragTmp  = "db.defragmented" // beside the database
	defragRoom = 64 << 20          // bytes that must stay free on the disk
)

// Defragmented is what a database was and is now, in bytes of its file. Whoever gets
// one calls LetGo.
type Defragmented struct {
	Before, After int64
	Took          time.Duration

	old *os.File // which has lost its name; nil: nothing was done
}

// DefragmentData writes the database of a stopped etcd anew, without the holes
// that deleted data has left, beside the old one, makes that durable, and gives
// it the old one's name. Until that rename the old file is whole and in its
// place; a crash leaves at most a copy, which the next call removes. It refuses
// where the disk has no room for another inUse bytes; 0: that is not known. progress,
// called each second from another goroutine, hears how many bytes are written of how
// many at most.
func DefragmentData(etcdDir string, inUse int64, progress func(done, most int64)) (Defragmented, error) {
	began := time.Now()
	path := datadir.ToBackendFileName(etcdDir)
	tmp := filepath.Join(filepath.Dir(path), defragTmp)
	d, err := defragment(path, tmp, inUse, progress)
	if err != nil {
		return d, errors.Join(fmt.Errorf("defragmenting %s: %w", path, err), removeIfThere(tmp))
	}
	d.Took = time.Since(began)
	return d, nil
}

// SweepCopies removes what a defragmentation that was cut short has left in the data
// directory of an etcd that does not run: ours, or etcd's own (db.tmp.…).
func SweepCopies(etcdDir string) error {
	path := datadir.ToBackendFileName(etcdDir)
	left, err := filepath.Glob(path + ".tmp.*")
	for _, f := range append(left, filepath.Join(filepath.Dir(path), defragTmp)) {
		err = errors.Join(err, removeIfThere(f))
	}
	return err
}

func defragment(path, tmp string, inUse int64, progress func(done, most int64)) (d Defragmented, err error) {
	old, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return d, err
	}
	defer func() {
		if d.old == nil {
			old.Close()
		}
	}()
	info, err := old.Stat()
	if err != nil {
		return d, err
	}
	d.Before = info.Size()
	if err := removeIfThere(tmp); err != nil {
		return d, err
	}
	if err := roomFor(cmp.Or(inUse, d.Before), filepath.Dir(path)); err != nil {
		return d, err
	}
	stop := watchSize(tmp, d.Before, progress)
	err = copyDatabase(path, tmp)
	stop()
	if err != nil {
		return d, err
	}
	if info, err = os.Stat(tmp); err != nil {
		return d, err
	}
	d.After = info.Size()
	if err := durable.Rename(tmp, path); err != nil {
		return d, err
	}
	d.old = old
	return d, nil
}

// roomFor says why the disk cannot hold another n bytes.
func roomFor(n int64, dir string) error {
	free, err := volume.Free(dir)
	if err != nil {
		return fmt.Errorf("checking the free space of %s: %w", dir, err)
	}
	if free < n+defragRoom {
		return reserve.WithQuarantined(fmt.Errorf("the disk has %d bytes free, and the copy may need %d", free, n+defragRoom), dir)
	}
	return nil
}

func removeIfThere(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// watchSize tells how far the copy is, until the returned function is called, which waits for what is under way.
func watchSize(path string, most int64, progress func(done, most int64)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() {
		for clock.Sleep(ctx, time.Second) == nil {
			if info, err := os.Stat(path); err == nil {
				progress(info.Size(), most)
			}
		}
	})
	return func() { cancel(); watching.Wait() }
}

// Defragment has the endpoint's running etcd write its database anew; it serves
// nobody until it is done.
func (c *Client) Defragment(ctx context.Context) error {
	return c.change(ctx, "defragmenting "+c.endpoint, func(etcd *clientv3.Client) error {
		_, err := maintenance(etcd).Defragment(ctx, &etcdserverpb.DefragmentRequest{})
		return err
	})
}
