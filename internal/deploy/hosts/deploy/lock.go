package deploy

import (
	"bufio"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/sys/async"
)

// beat is how often we tell the holder that we are there.
const beat = 10 * time.Second

// holder holds a lock for as long as a line comes in every minute, so that it goes
// with the connection, whatever ends that: of a network that is gone a host may hear
// only hours later. The lock is on a directory that every host has: nothing of it
// stays behind.
const holder = `exec 9</etc/systemd/system || exit 1
if command -v flock >/dev/null; then flock -n 9 || { echo taken; exit 0; }; else echo none; exit 0; fi
echo held
timeout 60 true || exec cat >/dev/null # an old busybox, which wants it written otherwise
while timeout 60 sh -c 'read -r _' 9<&-; do :; done`

var errTaken = errors.New("another `quorate ssh` command is changing this host; wait for it to finish. If there is none, two names in --hosts lead to this host; list it only once")

// Lock keeps every other deployment and removal away from the hosts, until unlock
// or the end of the connection: of two at once, one is refused, and so is one that
// shares a single host. It comes before the first Look. A host that cannot be
// locked (it is gone, we are not root there, it has no systemd) is not: a Look says
// what is wrong with it.
func (f *Fleet) Lock(ctx context.Context) (unlock func(), err error) {
	held := make([]func(), len(f.Nodes)) // each sets every one
	unlock = func() {
		for _, release := range held {
			release()
		}
	}
	err = each(ctx, f.Nodes, func(ctx context.Context, n *Node) error {
		said, release := n.hold(ctx, func() {
			f.Say(n.Name, "warning: the host lock was lost with the connection, so concurrent deployments are not prevented")
		})
		switch held[slices.Index(f.Nodes, n)] = release; said {
		case "taken\n":
			return errTaken
		case "none\n":
			f.Say(n.Name, "warning: flock is not installed, so concurrent deployments are not prevented")
		}
		return ctx.Err()
	})
	if err != nil {
		unlock()
		return nil, stopped(ctx, err)
	}
	return unlock, nil
}

// hold is the holder's word. What it holds outlives the context: a run that is
// interrupted still undoes what it did. Whoever loses it before the release is told.
func (n *Node) hold(ctx context.Context, lost func()) (said string, release func()) {
	look, done := context.WithTimeout(ctx, lookLimit)
	defer done()
	if err := n.becomeRoot(look); err != nil {
		return "", func() {}
	}
	own, cancel := context.WithCancel(context.WithoutCancel(ctx))
	toHost, in := io.Pipe()
	fromHost, out := io.Pipe()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = n.exec(own, toHost, out, "sh", "-c", holder) // what it said tells
		out.Close()
		toHost.Close()
	}()
	stop := context.AfterFunc(look, cancel)
	said, _ = bufio.NewReader(fromHost).ReadString('\n')
	stop()
	held, letGo := context.WithCancel(own)
	var beats sync.WaitGroup
	if said == "held\n" {
		beats.Go(func() {
			if keepTelling(in, ended); held.Err() == nil {
				lost()
			}
		})
	}
	return said, func() {
		letGo()
		in.Close()
		fromHost.Close()
		async.Within(ended, 5*time.Second) // the connection may hang
		cancel()
		<-ended
		beats.Wait()
	}
}

// keepTelling writes a line a beat until the holder has ended, or hears no more.
func keepTelling(holder io.Writer, ended <-chan struct{}) {
	for {
		if _, err := io.WriteString(holder, "\n"); err != nil || async.Within(ended, beat) {
			return
		}
	}
}
