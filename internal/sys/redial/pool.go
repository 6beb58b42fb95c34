// Package redial sends requests over new connections after one request hangs.
//
// A connection can die without notice: a NAT forgets it, or TCP backs off during a partition.
// HTTP/2 and gRPC then send every request into it for minutes, and HTTP/1.1 tries its idle
// connections one at a time. A dead connection looks like a slow server, so no request is
// cancelled here. Instead the whole client is retired: its requests run to their end, later ones
// get a new client, and the old one is closed after its last request.
package redial

import (
	"context"
	"io"
	"sync"
	"time"
)

// HangsAfter is how long a request may make no progress before later ones avoid its client.
// It must be well below the 2 s between an agent's polls.
const HangsAfter = time.Second

// Pool holds the current client, of type C. It is safe for concurrent use.
type Pool[C any] struct {
	open       func(context.Context) (C, error)
	hangsAfter time.Duration

	mu      sync.Mutex
	client  C
	current *generation // nil until the first Take, and after Close
}

// generation is the state of one client.
type generation struct {
	close context.CancelFunc

	mu      sync.Mutex
	waiting map[*Request]time.Time // of each running request: since when, or zero if it is not waiting
	retired bool
}

// NewPool returns a pool whose clients come from open. They must share no connections, and each
// must close its own when the context given to open ends. Requests wait for open, so it must not dial.
func NewPool[C any](open func(context.Context) (C, error)) *Pool[C] {
	return &Pool[C]{open: open, hangsAfter: HangsAfter}
}

// Take returns the client for one request, which counts as waiting from now. The caller must call
// the request's Done. The error is that of open, which the next Take calls again.
func (p *Pool[C]) Take() (C, *Request, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current != nil {
		if r := p.current.admit(p.hangsAfter); r != nil {
			return p.client, r, nil
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	client, err := p.open(ctx)
	if err != nil {
		cancel()
		return client, nil, err
	}
	p.client, p.current = client, &generation{close: cancel, waiting: map[*Request]time.Time{}}
	return client, p.current.admit(p.hangsAfter), nil
}

// Close closes the current client once its requests are done.
func (p *Pool[C]) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if g := p.current; g != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.retired, p.current = true, nil
		g.closeIfUnused()
	}
}

// admit adds a request, or returns nil if the generation is retired or one of its requests hangs.
func (g *generation) admit(hangsAfter time.Duration) *Request {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, since := range g.waiting {
		g.retired = g.retired || !since.IsZero() && time.Since(since) >= hangsAfter
	}
	if g.retired {
		return nil
	}
	r := &Request{g}
	g.waiting[r] = time.Now()
	return r
}

func (g *generation) closeIfUnused() {
	if g.retired && len(g.waiting) == 0 {
		g.close()
	}
}

// Request keeps its client open, and tells the pool whether it is waiting for the server.
// Its methods are safe for concurrent use, and change nothing after Done.
type Request struct{ g *generation }

// Progress restarts the wait, if the request is waiting.
func (r *Request) Progress() {
	r.g.mu.Lock()
	defer r.g.mu.Unlock()
	if !r.g.waiting[r].IsZero() {
		r.g.waiting[r] = time.Now()
	}
}

// Answered ends the wait.
func (r *Request) Answered() { r.waitsSince(time.Time{}) }

func (r *Request) waitsSince(t time.Time) {
	r.g.mu.Lock()
	defer r.g.mu.Unlock()
	if _, running := r.g.waiting[r]; running {
		r.g.waiting[r] = t
	}
}

// Done ends the request. If it was still waiting, it retires the client: otherwise callers with
// short time limits would never leave a dead connection.
func (r *Request) Done() {
	r.g.mu.Lock()
	defer r.g.mu.Unlock()
	r.g.retired = r.g.retired || !r.g.waiting[r].IsZero()
	delete(r.g.waiting, r)
	r.g.closeIfUnused()
}

// Body ends the wait and takes over the call of Done, which follows when the body ends or is
// closed, or ctx ends. The request is waiting during each Read, but not between them.
func (r *Request) Body(ctx context.Context, body io.ReadCloser) io.ReadCloser {
	r.Answered()
	return &download{ctx: ctx, body: body, request: r, stop: context.AfterFunc(ctx, r.Done)}
}

type download struct {
	ctx     context.Context
	body    io.ReadCloser
	request *Request
	stop    func() bool
}

func (d *download) Read(p []byte) (int, error) {
	d.request.waitsSince(time.Now())
	n, err := d.body.Read(p)
	if err == nil || err == io.EOF {
		d.request.Answered()
	} else if d.ctx.Err() != nil {
		err = d.ctx.Err() // rather than that of the connection, which Done may have closed
	}
	if err != nil {
		d.request.Done()
	}
	return n, err
}

func (d *download) Close() error {
	d.stop()
	defer d.request.Done()
	return d.body.Close()
}
