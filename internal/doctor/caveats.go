package doctor

import (
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// Caveats are the facts about what the backups of an older etcd lack or expose.
type Caveats struct {
	Etcd     cluster.Version
	PlainLog bool // the Raft log is stored unencrypted
	V2Keys   bool
	V2Unread error // why V2Keys is not known
}

func (c Caveats) checks() (all []Check) {
	if err := c.Etcd.TooOld(); err != nil {
		all = append(all, Check{"etcd support", NoGo, "too old", err.Error()})
	}
	switch {
	case c.V2Unread != nil:
		all = append(all, Check{"v2 keys", Warn, "not checked", "no backup has v2 keys, and etcd's files were not read: " + c.V2Unread.Error()})
	case c.V2Keys:
		all = append(all, Check{"v2 keys", Warn, "not backed up", etcd.ErrV2Keys.Error()})
	}
	if warning := etcd.PasswordWarning(c.Etcd); warning != nil && c.PlainLog {
		all = append(all, Check{"passwords", Warn, "readable in the store", warning.Error()})
	}
	return all
}
