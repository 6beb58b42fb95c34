//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// BenchmarkBackupOnly compares plain etcd with and without an agent beside each of its three members.
func BenchmarkBackupOnly(b *testing.B) {
	withAndWithoutTLS(b, func(b *testing.B, secure bool, how string) {
		var resident, private float64
		start := func(b *testing.B, secure bool) *contender {
			c, r := startTheirs(b, secure), newRig(b)
			for i, dir := range c.dirs {
				h := r.machine(fmt.Sprint("m", i), 11+i)
				h.run([]string{"--backup-only", "--store", r.store, "--data-dir", h.dataDir(), "--etcd-data-dir", dir})
				c.agents = append(c.agents, h.agent.Process.Pid)
			}
			r.eventually(time.Minute, "the first restore test", func() error {
				if tested, _ := filepath.Glob(filepath.Join(r.dir, "*", "proven")); len(tested) < len(c.dirs) {
					return errors.New("not every agent knows of it")
				}
				return nil
			})
			stopEtcd := c.stop
			c.stop = func() {
				for _, pid := range c.agents {
					resident, private = max(resident, residentMB(b, pid)), max(private, statusMB(b, pid, "RssAnon"))
				}
				r.end()
				r.nodes = nil
				stopEtcd()
				must(b, os.RemoveAll(r.dir))
			}
			return c
		}
		compare(b, "puts beside --backup-only "+how, start, secure, putLoad, ">= 0.93", "")
		b.Logf("the largest agent at the end of a run: %.0f MB resident, %.0f MB without its executable; want less than 50", resident, private)
	})
}
