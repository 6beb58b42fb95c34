package agents

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	agentPort  = 2378
	clientPort = 2379
	peerPort   = 2380
)

// machine is one host, with its disk, its agent and its etcd.
type machine struct {
	w          *world
	g          *group
	name, host string
	label      string // in the trace, where it differs from machines of the same name
	peerAt     string
	config     // of the next agent

	sick          sickness
	on, destroyed bool
	isFull        bool // etcd exits for lack of space; the agent's small files still fit
	frozen        bool
	thawed        chan struct{}
	realm         int
	side          uint64 // of a partition
	links         map[*bucket]link
	linkedAt      time.Time // when a link last changed
	thawedAt      time.Time
	discovery     linkFault
	misled        map[*machine]answer
	misledUntil   time.Time
	// blindTo is a part of the keys that its agent finds absent, whatever the store holds.
	blindTo string
	// before is called before each request of its agent, without the lock. It may let time pass.
	before func(request)

	volume     string    // the directory that is its disk
	mounted    string    // what its data directory shows: the volume, or an empty directory under it
	covered    []string  // directories that the volume was mounted over
	typo       string    // the directory that a mistyped --data-dir names
	revertedAt time.Time // when it last booted from an image
	blindAfter time.Time // of the last revert after which it started without any means to notice
	fileID     string    // changes when its files are copied one by one

	run      *run // the latest, which may have ended
	etcd     *server
	lastLife *life // of its latest etcd
	slowness
	soundness
	copyOrigin
	paths
}

func (m *machine) peerURL() string   { return m.peerAt }
func (m *machine) clientURL() string { return fmt.Sprintf("http://%s:%d", m.host, clientPort) }
func (m *machine) agentURL() string  { return fmt.Sprintf("http://%s:%d", m.host, agentPort) }

// dataDir is a link to the mounted directory.
func (m *machine) dataDir() string { return filepath.Join(m.w.root, m.label) }

func names(ms []*machine) string {
	var all []string
	for _, m := range ms {
		all = append(all, m.label)
	}
	return strings.Join(all, ",")
}

func without(all []*machine, some ...*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(all), func(m *machine) bool { return slices.Contains(some, m) })
}

// add gives the group another machine with an empty disk. It is off.
func (w *world) add(g *group) *machine {
	w.mu.Lock()
	defer w.mu.Unlock()
	name := fmt.Sprint(g.prefix, len(g.listed)+1)
	m := &machine{w: w, g: g, name: name, host: name + ".test", label: name + strings.Repeat("'", g.realm), config: g.config, realm: g.realm,
		links: map[*bucket]link{}, misled: map[*machine]answer{}}
	m.peerAt = fmt.Sprintf("http://%s:%d", m.host, peerPort)
	m.volume = w.newDir()
	m.mounted = m.volume
	m.setKey(true)
	g.listed, w.machines = append(g.listed, m), append(w.machines, m)
	return m
}

// boot switches the machines on and starts their agents, unless they run.
func (w *world) boot(ms ...*machine) {
	w.change("boot: "+names(ms), func() {
		for _, m := range ms {
			if m.on = !m.destroyed; m.on && !m.run.lives() {
				m.startAgent()
			}
		}
	})
}

// powerOff ends the agents and the etcds at once.
func (w *world) powerOff(ms ...*machine) {
	w.change("power off: "+names(ms), func() {
		for _, m := range ms {
			m.run.crash()
			if m.etcd != nil {
				m.etcd.end("signal: killed", "")
			}
			m.thaw()
			m.on = false
		}
	})
	time.Sleep(time.Millisecond) // until no goroutine of theirs is in a system call
}

// destroy ends the machines and their disks permanently. Their provider knows it.
func (w *world) destroy(ms ...*machine) {
	w.powerOff(ms...)
	w.wipe(ms...)
	w.change("terminate: "+names(ms), func() {
		w.machines = without(w.machines, ms...)
		for _, m := range ms {
			m.destroyed = true
		}
	})
}

// replace destroys the machines, and boots as many new ones.
func (w *world) replace(ms ...*machine) (fresh []*machine) {
	w.destroy(ms...)
	for _, m := range ms {
		fresh = append(fresh, w.add(m.g))
	}
	w.boot(fresh...)
	return fresh
}

// killAgent is kill -9. etcd keeps running.
func (w *world) killAgent(ms ...*machine) {
	w.change("kill the agent: "+names(ms), func() {
		for _, m := range ms {
			m.run.crash()
		}
	})
}

func (w *world) killEtcd(ms ...*machine) {
	w.change("kill etcd: "+names(ms), func() {
		for _, m := range ms {
			if m.etcd != nil {
				m.etcd.end("signal: killed", "")
			}
			if m.lastLife != nil {
				m.lastLife.owed = 0
			}
		}
	})
}

// reconfigure restarts the services with other flags, as systemctl restart does.
func (w *world) reconfigure(change func(*config), ms ...*machine) {
	w.change("restart with other flags: "+names(ms), func() {
		for _, m := range ms {
			change(&m.config)
			if m.run.lives() {
				m.run.stop()
				m.startAgent()
			}
		}
	})
}

// freeze suspends the machines. Their etcds stand still, and their agents wait at their next request.
func (w *world) freeze(ms ...*machine) {
	w.change("freeze: "+names(ms), func() {
		for _, m := range ms {
			if m.on && !m.frozen {
				m.frozen, m.thawed = true, make(chan struct{})
			}
		}
	})
}

func (w *world) thaw(ms ...*machine) {
	w.change("thaw: "+names(ms), func() {
		for _, m := range ms {
			m.thaw()
		}
	})
}

func (m *machine) thaw() {
	if m.frozen {
		m.frozen, m.thawedAt = false, time.Now()
		close(m.thawed)
	}
}
