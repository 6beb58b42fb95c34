package agent

import (
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/internal/agent/backups"
	"github.com/quorate/quorate/internal/agent/fence"
	"github.com/quorate/quorate/internal/agent/losses"
	"github.com/quorate/quorate/internal/agent/observer"
	"github.com/quorate/quorate/internal/agent/recovery"
	"github.com/quorate/quorate/internal/agent/state"
	"github.com/quorate/quorate/internal/agent/storewatch"
	"github.com/quorate/quorate/internal/agent/supervisor"
	"github.com/quorate/quorate/internal/agent/takeover"
	"github.com/quorate/quorate/internal/agent/volume"
	"github.com/quorate/quorate/internal/config/record"
	"github.com/quorate/quorate/internal/etcd"
)

// statePaths returns every JSON file that an agent keeps.
func statePaths(opt Options) []string {
	paths := append(etcd.StateFiles(opt.DataDir, opt.Etcd.DataDir), filepath.Join(opt.Etcd.DataDir, supervisor.RanFile))
	for _, name := range slices.Concat(state.StateFiles, supervisor.StateFiles, storewatch.StateFiles, backups.StateFiles, recovery.StateFiles,
		fence.StateFiles, losses.StateFiles, takeover.StateFiles, volume.StateFiles, observer.StateFiles, []string{record.File}) {
		paths = append(paths, filepath.Join(opt.DataDir, name))
	}
	return paths
}

// DamagedState names the state files that are damaged or have been repaired, or returns nil.
func DamagedState(opt Options) error { return volume.Damage(opt.DataDir, statePaths(opt)) }

// HadStore reports that an agent with this data directory has seen backups in a store.
func HadStore(dataDir string) bool { return storewatch.HadStore(dataDir) }
