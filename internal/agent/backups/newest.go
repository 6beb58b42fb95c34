package backups

import "github.com/quorate/quorate/internal/cluster"

// Newest is the newest backup that this node knows of now, which may be newer than the last round's.
func (bs *Backups) Newest() *cluster.Backup {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	return bs.newest
}

// HearTaken records a backup that another agent has taken at this one's request.
func (bs *Backups) HearTaken(b cluster.Backup) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.places.add(b.Key, bs.storeOf(b.By))
	if bs.newest == nil || cluster.CompareBackups(b, *bs.newest) > 0 {
		bs.newest = &b
	}
}
