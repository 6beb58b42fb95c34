package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/limits"
	"github.com/quorate/quorate/internal/sys/volume"
)

const resourcesEvery = 2 * time.Second

// LowGauge registers the metric that watchResources sets.
func LowGauge(n *node.Node) *prometheus.GaugeVec {
	return n.Gauges("resource_low", "1 while etcd, the agent or their file system is close to a limit, by resource: open_files, address_space, file_size, memory, tasks, disk_space, inodes.", "resource")
}

// consumer is a process or a file system, with what it uses.
type consumer struct {
	name string
	uses []limits.Use
}

// watchResources warns of each limit that etcd, the agent or their file systems are close to.
func (sv *Supervisor) watchResources(ctx context.Context) {
	for ; ctx.Err() == nil; clock.Pause(ctx, resourcesEvery) {
		low, warning := shortages(sv.consumers())
		for resource, is := range low {
			sv.Low.WithLabelValues(string(resource)).Set(node.OneIf(is))
		}
		sv.Notice("resources", warning)
	}
}

func (sv *Supervisor) consumers() []consumer {
	all := []consumer{{"the agent", limits.OfProcess(os.Getpid(), 0)}, {"the file system of " + sv.Etcd.DataDir, etcd.DiskUses(sv.Etcd.DataDir)}}
	if !volume.Same(sv.DataDir, sv.Etcd.DataDir) {
		all = append(all, consumer{"the file system of " + sv.DataDir, limits.OfFileSystem(sv.DataDir)})
	}
	if pid := sv.Latest().Report.Etcd.PID; pid != 0 {
		all = append(all, consumer{"etcd", etcd.ProcessUses(pid, sv.Etcd.DataDir)}, consumer{"etcd's control group", limits.OfControlGroups(pid)})
	}
	return all
}

// shortages says of each resource whether any consumer is low on it, and describes those that are.
func shortages(all []consumer) (low map[limits.Resource]bool, warning error) {
	low = map[limits.Resource]bool{}
	for _, r := range limits.Resources {
		low[r] = false
	}
	for _, c := range all {
		for _, u := range c.uses {
			if u.Low() {
				low[u.Resource], warning = true, errors.Join(warning, fmt.Errorf("%s uses %s", c.name, u))
			}
		}
	}
	return low, warning
}

// unloggedCause stands in for the last error of an etcd that has logged none. Its log may be on a full disk.
func unloggedCause(dirs ...string) string {
	for _, dir := range dirs {
		if free, err := volume.Free(dir); err == nil && free < 4*spaceStep { // no room for a WAL file
			return fmt.Sprintf("the disk of %s is full (%s free), which may also be why etcd logged no error", dir, humanize.IBytes(uint64(free)))
		}
	}
	return "no error logged"
}
