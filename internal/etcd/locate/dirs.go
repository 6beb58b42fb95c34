package locate

import (
	"github.com/quorate/quorate/internal/sys/reserve"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Directories returns where the etcds that run on this machine write, as far as their processes show it.
func Directories() []reserve.Etcd {
	own := slice.Where(processes(), func(p process) bool { return p.dataDir != "" && !p.apart })
	return slice.Map(own, func(p process) reserve.Etcd {
		return reserve.Etcd{DataDir: p.dataDir, WALDir: p.separateWAL(p.dataDir)}
	})
}
