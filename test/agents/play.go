package agents

import (
	"cmp"
	"context"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/testutil/agedstore"
)

// setup describes production before anything goes wrong.
type setup struct {
	size                     int // 0: 3
	twoStores, noStore       bool
	signed                   bool // see keys.go
	logins                   bool // see server.login
	manual                   bool // see config
	onEC2                    bool
	owned                    bool           // see owner.go
	static, idle, namespaced bool           // see group
	ca, othersCA             string         // see group.ca; the second is that of standbys and drills
	foundingWait             time.Duration  // 0: 10 s, because waiting agents cost the most time
	past                     agedstore.Past // zero: a new cluster; see aged.go
}

// play runs a story in a new world, inside a bubble of testing/synctest. The story begins with a
// healthy cluster whose writes are in its stores. root is an empty directory.
func play(root string, offers *etcd.Offers, t *trace, s setup, story func(*world)) (w *world) {
	ctx, cancel := context.WithCancel(context.Background())
	t.began = time.Now()
	w = &world{trace: t, root: root, offers: offers, ctx: ctx, store: newBucket("store"), noise: newDice(1, 0),
		history: history{destroyed: map[string]bool{}, ranOn: map[string]*server{}, imageTimes: map[string]time.Time{}, reports: reports{overtaken: map[*life]bool{}, partial: map[cluster.Epoch]bool{}}},
		verdict: verdict{excused: map[*limit]int{}}}
	defer func() {
		p := recover()
		w.with(func() { w.over = true })
		w.powerOff(w.all()...)
		cancel()
		w.work.Wait()
		time.Sleep(2 * tcpLimit) // requests that their agents have abandoned end by then
		if _, is := p.(ended); p != nil && !is {
			panic(p)
		}
	}()
	w.begin(s)
	if story(w); s.owned {
		w.finishOwned()
	} else {
		w.finish()
	}
	return w
}

func (w *world) begin(s setup) {
	if s.twoStores {
		w.second = newBucket("copy")
	}
	w.store.versioned = s.past.Versioned
	if w.signed = s.signed; s.signed {
		check(os.Mkdir(w.keyDir(), 0o700))
		check(seal.Generate(w.keyDir()))
	}
	c := config{size: cmp.Or(s.size, 3), store: w.store, second: w.second, backupOnly: s.owned, manual: s.manual, foundingWait: cmp.Or(s.foundingWait, 10*time.Second)}
	if s.past.Age > 0 {
		c.window = s.past.Age + agedstore.Day
	}
	if s.noStore {
		c.store = nil
	}
	g, ms := w.found(group{config: c, prefix: "n", static: s.static, onEC2: s.onEC2, namespaced: s.namespaced, ca: s.ca}, c.size)
	w.production, w.logins, w.othersCA = g, s.logins, s.othersCA
	w.every(heartbeat, w.tick)
	w.every(writeEvery, w.writeEverywhere)
	if s.owned {
		w.beginOwned(ms)
		return
	}
	w.every(2*time.Second, w.readStatus)
	w.every(serviceCheck, w.checkService)
	w.boot(ms...)
	w.await(time.Minute, "a healthy cluster", w.isWhole)
	if s.past.Age > 0 {
		w.age(s.past, ms)
	}
	w.setIdle(g, s.idle)
	w.awaitStored(w.writeThrough(ms[0]), w.production.stores()...)
	w.note(nil, "THE STORY BEGINS")
}

// awaitStored waits until the buckets have a write.
func (w *world) awaitStored(x *write, in ...*bucket) {
	w.await(time.Minute, x.key+" is stored", func() bool {
		return locked(w, func() bool {
			return !slices.ContainsFunc(in, func(b *bucket) bool { return !b.has(x.key) })
		})
	})
}

func (b *bucket) has(key string) bool {
	return slices.Contains(slices.Collect(b.restorable()), key)
}
