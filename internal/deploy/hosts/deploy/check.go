package deploy

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/deploy/hosts/probe"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Binary is the program to deploy.
type Binary struct {
	Sum  string // SHA-256 in hex
	Arch string // as uname says
	Size int64  // bytes
	// Pack is called when a host lacks it: the program, compressed by
	// gzip. Safe for concurrent use.
	Pack func() ([]byte, error)
}

// Fleet is the hosts of one cluster.
type Fleet struct {
	Nodes  []*Node
	Binary Binary
	hosts.Wanted
	Ports  []hosts.Port
	Listen string // IP address to listen on; empty: each host's own
	// SharesDirectory says that a store is a directory, which the hosts may share.
	SharesDirectory bool
	// Size is the wanted number of voters.
	Size int
	// DefaultSize says that --size is not given.
	DefaultSize bool
	// Within bounds each wait for the cluster to be well.
	Within time.Duration
	// Say tells of progress: a host's name, or empty for all, and what happens.
	// Safe for concurrent use.
	Say func(host, line string)

	intent        hosts.Intent // from Check
	refusedOrders int
}

// Look finds out what all hosts are, at once. It changes nothing.
func (f *Fleet) Look(ctx context.Context) error {
	_ = each(ctx, f.Nodes, func(ctx context.Context, n *Node) error { n.look(ctx, f.DataDir); return nil })
	return stopped(ctx, ctx.Err())
}

// AsWanted says that every host runs what it is to run, by the last Look.
func (f *Fleet) AsWanted() bool {
	return !slices.ContainsFunc(f.Nodes, func(n *Node) bool {
		return n.looked.Failed != "" || n.looked.Facts.Leaving || !n.looked.Facts.Stands(n.Release.Manifest())
	})
}

// Check measures all hosts at once, after a Look, and judges them. For that it
// puts the binary there; Unstage takes it away again. An error is only that the
// run was interrupted: what is wrong with a host is in the verdict.
func (f *Fleet) Check(ctx context.Context) (hosts.Verdict, error) {
	fit := slice.Where(f.Nodes, func(n *Node) bool {
		l := n.looked
		return l.Failed == "" && l.Facts.Root && l.Facts.Arch == f.Binary.Arch && l.Facts.FreeProgram >= f.Limits.Program
	})
	_ = each(ctx, fit, func(ctx context.Context, n *Node) error {
		if err := n.stage(ctx, f.Binary); err != nil {
			n.looked.Failed = "uploading the binary: " + err.Error()
		}
		return nil
	})
	fit = slices.DeleteFunc(fit, func(n *Node) bool { return n.looked.Failed != "" })
	f.probe(ctx, fit)
	f.checkStarts(ctx, fit)
	w := f.Wanted
	w.Arch = f.Binary.Arch
	w.Listed = f.listed()
	if s, err := best(ctx, f.runs()); err == nil { // else nobody tells, and the lists count
		w.Members, w.Quorum = nodesOf(s), s.State != control.NoQuorum
	}
	v := hosts.Judge(w, f.Looked())
	f.intent = v.Intent
	return v, stopped(ctx, ctx.Err())
}

// Looked is what the check has found, one a host.
func (f *Fleet) Looked() []hosts.Looked {
	return slice.Map(f.Nodes, func(n *Node) hosts.Looked { return n.looked })
}

// stage puts the binary on the host, unless it is there.
func (n *Node) stage(ctx context.Context, b Binary) error {
	if slices.Contains(n.looked.Facts.Binaries, b.Sum) {
		return nil
	}
	packed, err := b.Pack()
	if err != nil {
		return err
	}
	script, err := scripts.ReadFile("script/stage.sh")
	if err != nil {
		return err
	}
	n.staged = true // even an upload that fails may have made the directories
	return n.exec(ctx, bytes.NewReader(packed), nil, "sh", "-c", string(script), "stage", b.Sum)
}

// Unstage takes away the binaries that Check has put there.
func (f *Fleet) Unstage(ctx context.Context) error {
	ctx, cancel := undoing(ctx)
	defer cancel()
	return each(ctx, f.Nodes, func(ctx context.Context, n *Node) error {
		if !n.staged {
			return nil
		}
		n.staged = false
		_, err := n.script(ctx, "unstage", "", [2]string{"BINARY", f.Binary.Sum})
		return err
	})
}

// undoing is a context for what must come to its end: it goes on when the user
// wants no more.
func undoing(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), scriptLimit)
}

// probe measures on all nodes at once; all of them listen before any calls.
func (f *Fleet) probe(ctx context.Context, nodes []*Node) {
	nonce := rand.Text()
	var listening, called sync.WaitGroup
	listening.Add(len(nodes))
	called.Add(len(nodes))
	_ = each(ctx, nodes, func(ctx context.Context, n *Node) error {
		ready, done := sync.OnceFunc(listening.Done), sync.OnceFunc(called.Done)
		defer done()
		defer ready()
		m, err := n.measure(ctx, f.task(n, nodes, nonce), f.Binary.Sum,
			func() { ready(); listening.Wait() }, func() { done(); called.Wait() })
		if err != nil {
			n.looked.Failed = "running the host checks: " + err.Error()
		}
		n.looked.Probed, n.looked.Measured = err == nil, m
		return nil
	})
}

// task has the node call those that measure too: nobody listens on the others.
func (f *Fleet) task(n *Node, all []*Node, nonce string) hosts.Task {
	t := hosts.Task{Name: n.Name, Nonce: nonce, Listen: f.Listen, DataDir: f.DataDir, Busy: n.looked.Facts.Active, Ports: f.Ports}
	if t.Listen == "" {
		t.Listen = n.Address
		if _, err := netip.ParseAddr(n.Address); err != nil {
			t.Listen = "0.0.0.0" // as the agent does for a name
		}
	}
	t.Peers = slice.Map(all, func(o *Node) hosts.PeerHost { return hosts.PeerHost{Name: o.Name, Host: o.Address, Ports: f.Ports} })
	return t
}

// measure runs the probe on one host; listens is called once it listens, and
// returns when all do; called likewise.
func (n *Node) measure(ctx context.Context, task hosts.Task, sum string, listens, called func()) (hosts.Measured, error) {
	ctx, cancel := context.WithTimeout(ctx, lookLimit+time.Minute)
	defer cancel()
	toHost, in := io.Pipe()
	fromHost, out := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := n.exec(ctx, toHost, out, Base+"/bin/"+sum, "ssh", "probe")
		out.CloseWithError(errors.Join(err, io.EOF))
		toHost.CloseWithError(io.ErrClosedPipe)
		ended <- err
	}()
	m, err := converse(json.NewEncoder(in), json.NewDecoder(fromHost), task, listens)
	if err == nil {
		called()
	}
	in.Close()
	fromHost.Close()
	if failed := <-ended; err != nil && failed != nil {
		err = failed // it says more
	}
	return m, err
}

// converse is the probe's protocol from our side: see probe.Run.
func converse(to *json.Encoder, from *json.Decoder, task hosts.Task, listens func()) (hosts.Measured, error) {
	var ready probe.Ready
	var m hosts.Measured
	if err := to.Encode(task); err != nil {
		return m, err
	}
	if err := from.Decode(&ready); err != nil {
		return m, fmt.Errorf("the connectivity probe did not start listening: %w", err)
	}
	listens()
	if err := to.Encode(probe.Go{Go: true}); err != nil {
		return m, err
	}
	err := from.Decode(&m)
	return m, err
}

// lines says each line that is written to it.
type lines struct {
	say  func(string)
	rest []byte
}

func (l *lines) Write(p []byte) (int, error) {
	l.rest = append(l.rest, p...)
	for {
		line, rest, found := bytes.Cut(l.rest, []byte("\n"))
		if !found {
			return len(p), nil
		}
		l.rest = rest
		l.say(string(line))
	}
}
