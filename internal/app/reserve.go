package app

import (
	"sync"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/sys/reserve"
)

// ProtectRunningEtcds has a command keep the reserve of each etcd that runs on this machine. It
// looks for them at the first write. An agent and its jobs name their own etcd instead.
// Refusals name the quarantined data of this machine's agent, also while its etcd is stopped.
func ProtectRunningEtcds() {
	reserve.ProtectFound(sync.OnceValue(locate.Directories))
	reserve.LookForCopiesIn(config.LocalDataDir())
}

func protectedEtcd(c config.Config) reserve.Etcd {
	return reserve.Etcd{DataDir: c.EtcdDataDir, WALDir: c.Found().SeparateWAL}
}
