package agents

import (
	"fmt"
	"time"
)

// Strangers are groups beside production. Each has its own peers list, and they are booted.

func (w *world) bootGroup(g group, machines int) []*machine {
	g.prefix = w.freePrefix(g)
	_, ms := w.found(g, machines)
	w.boot(ms...)
	return ms
}

// freePrefix keeps the names in a realm apart.
func (w *world) freePrefix(g group) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	prefix := g.prefix
	for _, other := range w.groups {
		if other.prefix == prefix && other.realm == g.realm {
			prefix += g.prefix
		}
	}
	return prefix
}

// bootStandby adds machines with production's flags that wait for a takeover.
func (w *world) bootStandby(machines int) []*machine {
	return w.bootGroup(group{config: w.production.config, prefix: "s", role: standby, ca: w.othersCA}, machines)
}

// bootDrill adds one machine that is to restore the cluster from those stores.
func (w *world) bootDrill(store, second *bucket) *machine {
	return w.bootGroup(group{config: config{size: 1, store: store, second: second, foundingWait: w.production.foundingWait}, prefix: "d", role: drill, ca: w.othersCA}, 1)[0]
}

// duplicateStore returns a new bucket with the contents of production's store.
func (w *world) duplicateStore() *bucket {
	b := newBucket(fmt.Sprint("drill-", locked(w, w.nextID)))
	b.objects = w.copyOf(w.store)
	return b
}

// bootUnrelated adds another cluster of the same name, with one member and a store of its own. It
// returns once that cluster serves, after a rewind if wanted.
func (w *world) bootUnrelated(rewound bool) *machine {
	own := newBucket(fmt.Sprint("other-", locked(w, w.nextID)))
	m := w.bootGroup(group{config: config{size: 1, store: own, foundingWait: w.production.foundingWait}, prefix: "u", role: unrelated}, 1)[0]
	if x := w.writeThrough(m); rewound {
		w.awaitStored(x, own)
		x = w.writeThrough(m) // the first snapshot may be later than the first write
		w.await(time.Minute, "the other cluster is rewound", func() bool { return w.rewind(m, x.revision) == nil })
	}
	return m
}

// bootDuplicates boots copies of the disks under the same names and addresses, in a network of their own.
func (w *world) bootDuplicates(from images, fileByFile bool) []*machine {
	realm := locked(w, func() int { return len(w.groups) })
	g, ms := w.found(group{config: w.production.config, prefix: w.production.prefix, role: duplicate, realm: realm, static: w.production.static,
		namespaced: w.production.namespaced, ca: w.production.ca},
		locked(w, func() int { return len(w.production.listed) }))
	for _, m := range ms {
		if _, has := from[m.name]; !has {
			w.destroy(m)
		}
	}
	ms = w.machinesOf(g)
	if w.revert(from, ms...); fileByFile {
		w.asFiles(ms...)
	}
	w.with(func() { w.noteCopies(from, ms) })
	w.boot(ms...)
	return ms
}

// bootClone boots a copy of a member's disk under another name and address, beside the original.
func (w *world) bootClone(of *machine) *machine {
	g := group{config: w.production.config, prefix: "c", role: duplicate}
	g.prefix = w.freePrefix(g)
	found, ms := w.found(g, 1)
	w.with(func() { found.listed = append(found.listed, of.g.listed...) })
	w.revert(images{ms[0].name: w.image(of)[of.name]}, ms...)
	w.boot(ms...)
	return ms[0]
}

// strand cuts a machine off, and has its provider give that answer about the rest of its group.
func (w *world) strand(m *machine, a answer) {
	w.isolate(m)
	w.mislead([]*machine{m}, a, without(w.machinesOf(m.g), m)...)
}

// cutStores makes production's stores fail for the machines, or work again.
func (w *world) cutStores(f linkFault, ms ...*machine) {
	for _, b := range w.production.stores() {
		w.setLink(b, link{fault: f}, ms...)
	}
}

// byLead returns a group's machines, with a leader first.
func (w *world) byLead(g *group) []*machine {
	ms := w.machinesOf(g)
	w.with(func() {
		for i, m := range ms {
			if m.etcd.hasQuorum() && m.etcd.leader == m.etcd.id {
				ms[0], ms[i] = m, ms[0]
			}
		}
	})
	return ms
}
