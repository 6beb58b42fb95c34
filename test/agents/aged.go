package agents

import (
	"maps"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/testutil/agedstore"
)

// agedLatency is what each request to an aged store takes, and so each page of a listing.
const agedLatency = 50 * time.Millisecond

// age restarts a new cluster with a long past on its disks and in its store.
func (w *world) age(p agedstore.Past, ms []*machine) {
	w.setIdle(w.production, true)
	w.pass(2 * time.Second) // every member applies the last write
	w.powerOff(ms...)
	var dirs []string
	for _, m := range ms {
		dirs = append(dirs, filepath.Join(m.volume, "etcd"))
	}
	w.pass(time.Second) // requests under way arrive
	past := agedstore.New()
	p.Keys = ms[0].sealer()
	check(past.Age(w.ctx, p, etcdVersion, dirs...))
	w.change("the store gets a past: "+p.String(), func() {
		b := w.store
		maps.DeleteFunc(b.objects, func(key string, _ object) bool { return agedstore.IsReplaced(key) })
		for key, data := range past.Stored() { // the checkers read these
			b.objects[key] = object{data, time.Now(), sync.OnceValue(func() []string {
				if strings.HasSuffix(key, ".seg") { // no client wrote these entries
					return nil
				}
				return keysIn(key, data)
			})}
			check(past.Delete(w.ctx, key))
		}
		if b.past, b.latency = past, agedLatency; p.Layout == agedstore.Unpacked {
			b.frozenKey = agedstore.HintKey
		}
		if p.Hint != agedstore.Current { // or the first leader would repair it
			b.refusedKey = agedstore.HintKey
		}
	})
	w.boot(ms...)
	w.setIdle(w.production, false)
	w.await(time.Minute, "a healthy cluster with a past", w.isWhole)
}
