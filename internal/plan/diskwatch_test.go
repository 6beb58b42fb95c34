package plan

import (
	"fmt"
	"testing"
	"time"
)

func TestDiskWatch(t *testing.T) { checkAs(t, diskWatchRows(), askDiskWatch) }

// watchedDisk is a disk of 1,000 bytes, on which backups need 25.
type watchedDisk struct {
	DiskWatch
	now  time.Time
	last StoreDisk
}

type diskEvent = func(*watchedDisk)

func askDiskWatch(events []diskEvent) string {
	w := watchedDisk{now: noon}
	for _, event := range events {
		event(&w)
	}
	d := w.last
	line := fmt.Sprintf("%s: free %d, most %d", d.Watched, d.Free, d.MostFree)
	for _, s := range d.Surveys {
		line += fmt.Sprintf(", %d beside %d", s.Free, s.Size)
	}
	if d.LacksInodes > 0 {
		line += fmt.Sprintf(", lacks %d inodes", d.LeastLacksInodes)
	}
	if !d.FullAt.IsZero() {
		line += fmt.Sprintf(", full %s ago", w.now.Sub(d.FullAt))
	}
	return line
}

func diskWatchRows() map[string]rowOf[[]diskEvent] {
	measured := func(room StoreRoom, minutes int) diskEvent {
		return func(w *watchedDisk) {
			for range minutes {
				w.now = w.now.Add(time.Minute)
				w.last = w.Measured(w.now, room, 0)
			}
		}
	}
	free := func(n int64, minutes int) diskEvent { return measured(StoreRoom{Total: 1000, Free: n}, minutes) }
	inodes := func(n int64) diskEvent { return measured(StoreRoom{Total: 1000, Free: 500, LacksInodes: n}, 1) }
	size := func(n int64) diskEvent { return func(w *watchedDisk) { w.Surveyed(n) } }
	frees := func(n int64) diskEvent { return func(w *watchedDisk) { w.Freeing(w.now, n) } }
	fails := func(n int64) diskEvent { return func(w *watchedDisk) { w.NotFreed(n) } }
	of := func(events ...diskEvent) []diskEvent { return events }
	return map[string]rowOf[[]diskEvent]{
		"other files for ten minutes": {of(free(500, 1), free(100, 10)), "10m0s: free 100, most 500"},
		"for longer":                  {of(free(500, 1), free(100, 11)), "11m0s: free 100, most 100"},
		"they go":                     {of(free(100, 1), free(500, 1)), "1m0s: free 500, most 500"},
		"the store grows":             {of(size(50), free(500, 1), size(350), free(100, 2)), "2m0s: free 100, most 500, 500 beside 50, 100 beside 350"},
		"the disk hangs":              {of(free(500, 20), measured(StoreRoom{}, 1), free(100, 1)), "0s: free 100, most 100"},

		"a deletion shows":                       {of(size(300), free(100, 1), frees(200), free(290, 1)), "1m0s: free 290, most 300, 100 beside 300"},
		"the store has grown again":              {of(size(300), free(100, 1), frees(200), size(250), free(150, 1)), "1m0s: free 150, most 300, 100 beside 300, 150 beside 250"},
		"it has, and none of the deletion shows": {of(size(300), free(100, 1), frees(200), size(150), free(50, 1)), "1m0s: free 250, most 300, 100 beside 300, 250 beside 150"},
		"it does not":                            {of(size(300), free(100, 1), frees(200), free(100, 60)), "1h0m0s: free 300, most 300, 100 beside 300"},
		"not even after a day":                   {of(size(300), free(100, 1), frees(200), free(100, 26*60)), "26h0m0s: free 100, most 100"},
		"it fails":                               {of(size(300), free(100, 1), frees(200), fails(200), free(100, 1)), "1m0s: free 100, most 100, 100 beside 300"},
		"a snapshot fills the disk":              {of(free(0, 1), free(500, 1), free(0, 1), free(500, 1)), "3m0s: free 500, most 500"},
		"it takes seconds":                       {of(free(0, 1), func(w *watchedDisk) { w.last = w.Measured(w.now.Add(30*time.Second), w.last.StoreRoom, 0) }), "30s: free 0, most 0"},
		"other files do":                         {of(free(24, 2), free(500, 3)), "4m0s: free 500, most 500, full 3m0s ago"},
		"inodes":                                 {of(inodes(5), inodes(9)), "1m0s: free 500, most 500, lacks 5 inodes, full 0s ago"},
	}
}
