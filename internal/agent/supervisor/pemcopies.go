package supervisor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/sys/smallfile"
)

// etcd cannot read a PEM file with a byte order mark, so it gets a copy without one. A copy exists
// exactly while etcd was started with it, which tells a later agent what to keep current.
type pemCopies struct{ mu sync.Mutex }

const pemPace = 5 * time.Second

// pemFiles returns c's TLS files, by the name of their copy.
func pemFiles(c *etcd.Config) map[string]*string {
	all := map[string]*string{}
	for name, path := range map[string]*string{"etcd-cert.pem": &c.Client.Cert, "etcd-key.pem": &c.Client.Key, "etcd-ca.pem": &c.Client.CA,
		"etcd-peer-cert.pem": &c.Peer.Cert, "etcd-peer-key.pem": &c.Peer.Key, "etcd-peer-ca.pem": &c.Peer.CA} {
		if *path != "" {
			all[name] = path
		}
	}
	return all
}

// usePEMCopies replaces the files that an etcd about to start could not read.
func (sv *Supervisor) usePEMCopies(c *etcd.Config) error {
	sv.pems.mu.Lock()
	defer sv.pems.mu.Unlock()
	for name, path := range pemFiles(c) {
		text, _ := smallfile.Read(*path) // etcd reports a file that cannot be read
		if !smallfile.Marked(text) {
			_ = os.Remove(sv.Path(name))
			continue
		}
		if err := writeChanged(sv.Path(name), smallfile.Tidy(text)); err != nil {
			return fmt.Errorf("copying %s without its byte order mark: %w", *path, err)
		}
		*path = sv.Path(name)
	}
	return nil
}

func (sv *Supervisor) watchPEMs(ctx context.Context) {
	for ; ctx.Err() == nil; clock.Sleep(ctx, pemPace) {
		e := sv.Latest().Report.Etcd
		sv.Notice("pem", sv.renewPEMCopies(e.Running && !e.Foreign))
	}
}

// renewPEMCopies passes renewed files on to etcd.
func (sv *Supervisor) renewPEMCopies(running bool) error {
	sv.pems.mu.Lock()
	defer sv.pems.mu.Unlock()
	c := sv.Etcd
	problems := map[string]error{}
	for name, path := range pemFiles(&c) {
		text, err := smallfile.Read(*path)
		if err != nil {
			continue // the check of the certificates reports it
		}
		if _, err := os.Stat(sv.Path(name)); !errors.Is(err, fs.ErrNotExist) {
			if err := writeChanged(sv.Path(name), smallfile.Tidy(text)); err != nil {
				problems[*path] = fmt.Errorf("could not renew etcd's copy of %s: %w", *path, err)
			}
		} else if running && smallfile.Marked(text) {
			problems[*path] = fmt.Errorf("%s now has a byte order mark, which the running etcd cannot read; remove the mark, or restart the agent", *path)
		}
	}
	return errors.Join(slice.Map(slices.Sorted(maps.Keys(problems)), func(path string) error { return problems[path] })...)
}

func writeChanged(path string, text []byte) error {
	if was, err := os.ReadFile(path); err == nil && bytes.Equal(was, text) {
		return nil
	}
	return durable.WriteFile(path, text, 0o600)
}
