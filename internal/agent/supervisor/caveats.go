package supervisor

import (
	"context"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/clock"
)

// WatchCaveats warns of what the backups of an older etcd lack or expose. It only reads etcd's files.
// While etcd is down or its files are unreadable, the last findings stand.
func (sv *Supervisor) WatchCaveats(ctx context.Context) {
	var logged cluster.Version
	for ctx.Err() == nil {
		o := sv.Latest().Observation
		runs, _ := cluster.ParseVersion(o.Etcd.Value().Version)
		if runs.Zero() {
			clock.Pause(ctx, v2StartPace)
			continue
		}
		sv.WarnOnce("upgrade etcd: its backups may not restore", runs.TooOld())
		if warning := sv.passwordWarning(runs); warning != nil && runs != logged {
			logged = runs
			sv.Log.Warn(warning.Error())
		}
		if !etcd.ServesV2(runs) {
			sv.showCaveats(runs, etcd.V2{})
		} else if o.Disk.State == cluster.DiskData {
			found, err := sv.v2.look()
			if sv.WarnOnce("could not check for v2 keys, which are in no backup", err); err == nil {
				sv.showCaveats(runs, found)
			}
		}
		clock.Pause(ctx, v2Pace)
	}
}

func (sv *Supervisor) passwordWarning(runs cluster.Version) error {
	if !sv.PlainLog {
		return nil
	}
	return etcd.PasswordWarning(runs)
}

// showCaveats mentions passwords only once the WAL has one, because many clusters have no users.
func (sv *Supervisor) showCaveats(runs cluster.Version, found etcd.V2) {
	var keys, passwords error
	if found.Keys {
		keys = etcd.ErrV2Keys
	}
	if found.Passwords {
		passwords = sv.passwordWarning(runs)
	}
	sv.Notice(node.V2Keys, keys)
	sv.Notice("passwords", passwords)
}
