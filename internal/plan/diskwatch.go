package plan

import (
	"slices"
	"time"
)

const (
	// ShortageLasts is how long a shortage must last before the window gives way.
	ShortageLasts = 10 * time.Minute
	// surveysRemembered covers two surveys of a store whose log grows.
	surveysRemembered = time.Hour
	// fullFor tells a full file system from one that a snapshot fills just before it fails.
	fullFor = time.Minute
	// unseenCounts is how long freed space counts although the file system does not show it, as when
	// its own snapshots still hold the files.
	unseenCounts = 24 * time.Hour
)

// StoreRoom is one measurement of a directory store's file system, in bytes.
type StoreRoom struct {
	Total       int64 // 0: the store is a bucket, or cannot be measured
	Free        int64 // beyond Reserved; it may be negative
	Reserved    int64 // for etcd; 0 if etcd does not use this file system
	LacksInodes int64 // how many more should be free
}

// StoreDisk is a StoreRoom and its recent past. Free includes what was freed and does not show yet.
type StoreDisk struct {
	StoreRoom
	// Watched is how long it has been measured. MostFree and LeastLacksInodes are of the last ShortageLasts.
	Watched                    time.Duration
	MostFree, LeastLacksInodes int64
	// Size is the store's, at its last survey. Surveys are the recent ones, oldest first.
	Size    int64
	Surveys []DiskSurvey
	// FullAt is when the file system last had no space for backups, after fullFor without.
	FullAt time.Time
}

// DiskSurvey is the free space, etcd's reserve and the store's size at one time.
type DiskSurvey struct {
	At                   time.Time
	Free, Reserved, Size int64
}

// DiskWatch turns measurements into a StoreDisk. The zero value has seen nothing.
type DiskWatch struct {
	since             time.Time
	free, inodes      peaks
	fullSince, fullAt time.Time

	size        int64
	surveys     []DiskSurvey
	isSurveyNew bool // it awaits its measurement

	last    int64 // the latest measurement of Free
	unseen  int64 // freed, and not yet shown
	shownAt int64 // the measurement that would show it
	freedAt time.Time
}

// Surveyed takes the store's size.
func (w *DiskWatch) Surveyed(size int64) {
	w.shownAt -= size - w.size // the store's growth would hide a deletion
	w.size, w.isSurveyNew = size, true
}

// Freeing takes the size of a deletion that is about to begin.
func (w *DiskWatch) Freeing(now time.Time, bytes int64) {
	w.size -= bytes
	w.unseen += bytes
	w.shownAt = w.last + bytes/2 // others write meanwhile
	w.freedAt = now
	w.free.raise(bytes) // or the same lack would be freed again
}

// NotFreed takes Freeing back after a failure. What was deleted shows in later measurements.
func (w *DiskWatch) NotFreed(bytes int64) {
	w.size += bytes
	w.unseen = max(w.unseen-bytes, 0)
	w.free.raise(-bytes)
}

// Measured takes a measurement. snapshot is the size of one.
func (w *DiskWatch) Measured(now time.Time, room StoreRoom, snapshot int64) StoreDisk {
	if room.Total == 0 {
		*w = DiskWatch{}
		return StoreDisk{}
	}
	if w.since.IsZero() {
		w.since = now
	}
	w.noteFull(now, room.LacksInodes > 0 || room.Free < room.spaceForBackups(snapshot))
	w.last = room.Free
	if room.Free >= w.shownAt || now.Sub(w.freedAt) >= unseenCounts {
		w.unseen = 0
	}
	room.Free += w.unseen
	w.free = w.free.with(now, room.Free)
	w.inodes = w.inodes.with(now, -room.LacksInodes)
	if w.isSurveyNew {
		w.surveys, w.isSurveyNew = append(w.surveys, DiskSurvey{now, room.Free, room.Reserved, w.size}), false
	}
	for len(w.surveys) > 0 && now.Sub(w.surveys[0].At) > surveysRemembered {
		w.surveys = w.surveys[1:]
	}
	return StoreDisk{StoreRoom: room, Watched: now.Sub(w.since), MostFree: w.free[0].value, LeastLacksInodes: -w.inodes[0].value,
		Size: w.size, Surveys: w.surveys, FullAt: w.fullAt}
}

func (w *DiskWatch) noteFull(now time.Time, isFull bool) {
	switch {
	case !isFull:
		w.fullSince = time.Time{}
	case w.fullSince.IsZero():
		w.fullSince = now
	case now.Sub(w.fullSince) >= fullFor:
		w.fullAt = now
	}
}

// peaks are the samples of the last ShortageLasts that no later one has reached, so the first is the highest.
type peaks []peak

type peak struct {
	at    time.Time
	value int64
}

func (p peaks) raise(by int64) {
	for i := range p {
		p[i].value += by
	}
}

func (p peaks) with(now time.Time, value int64) peaks {
	p = slices.DeleteFunc(p, func(old peak) bool { return old.value <= value || now.Sub(old.at) > ShortageLasts })
	return append(p, peak{now, value})
}
