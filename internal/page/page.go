// Package page serves the read-only status page. A request is answered from memory, so the
// page works without quorum and while the store hangs.
package page

import (
	"cmp"
	"context"
	"embed"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/clock"
)

// Facts are what the agent knows now.
type Facts struct {
	Node    string        // the agent's own name
	Agent   string        // its URL
	Age     time.Duration // of its last round
	Status  control.Status
	Reports []cluster.Report
	Setup   Setup
	// Unshipped is the age of the oldest write that is not in the store. Nil: unknown.
	Unshipped *time.Duration
}

// Page is safe for concurrent use.
type Page struct {
	// AuthEnabled asks whether etcd's authentication is on. It may be set before Run.
	AuthEnabled func(context.Context) (bool, error)

	facts              func() Facts
	read               ReadArchive
	viewed, viewedAuth chan struct{} // wake the readers of the store and of AuthEnabled

	mu      sync.Mutex // guards the rest
	last    *control.Status
	events  []event           // oldest first
	zones   map[string]string // by node name; remembered while a member's agent is down
	archive Archive
	readAt  time.Time // when archive was read
	reading time.Time // when the running read began; zero if none runs
	readErr string
	ranged  *control.Status // the last that said what can be restored
	history history
	auth    *bool // nil: unknown
}

// New returns a page. facts must return at once. read is nil without a store.
func New(facts func() Facts, read ReadArchive) *Page {
	return &Page{facts: facts, read: read, viewed: make(chan struct{}, 1), viewedAuth: make(chan struct{}, 1)}
}

// Run records events and history, and reads the store while the page has viewers, until ctx ends.
func (p *Page) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	if p.read != nil {
		wg.Go(func() { p.watchArchive(ctx) })
	}
	if p.AuthEnabled != nil {
		wg.Go(func() { p.watchAuth(ctx) })
	}
	for {
		p.mu.Lock()
		p.history.record(p.observe())
		p.mu.Unlock()
		if clock.Pause(ctx, time.Second) != nil {
			return
		}
	}
}

// observe takes the facts and notes what has changed. The caller holds mu, so that facts
// are compared in the order in which they were taken.
func (p *Page) observe() Facts {
	f := p.facts()
	p.events = append(p.events, changes(p.last, f.Status)...)
	p.events = p.events[max(0, len(p.events)-maxEvents):]
	if p.last = &f.Status; f.Status.Restorable != nil {
		p.ranged = p.last
	}
	zones := map[string]string{}
	for _, n := range f.Status.Nodes {
		zones[n.Name] = cmp.Or(f.reportOf(n).Zone, zones[n.Name], p.zones[n.Name], n.Zone)
	}
	p.zones = zones
	return f
}

// state is the body of /page/state. Only the page's own script reads it, so it may change.
type state struct {
	Node     string          `json:"node"`
	Agent    string          `json:"agent"`
	Age      float64         `json:"age"` // seconds since the agent's last round
	Status   control.Status  `json:"status"`
	Members  []member        `json:"members"`
	Since    string          `json:"since,omitempty"`
	Findings status.Findings `json:"findings"`
	Warnings []string        `json:"warnings,omitempty"`
	Details  details         `json:"details"`
	Store    *storeState     `json:"store,omitempty"`
	Events   []event         `json:"events"` // newest first

	Headline *status.Headline `json:"headline,omitempty"`

	AgentCommand string `json:"agent_command"`
	StoreCommand string `json:"store_command"`
	NodeCommand  string `json:"node_command"`
}

type member struct {
	control.Node
	figures
	Address  string   `json:"address"`
	Label    string   `json:"label"`
	Zone     string   `json:"zone"`
	Problems []string `json:"problems,omitempty"` // that no finding tells
	Advice   string   `json:"advice,omitempty"`
	Heard    string   `json:"heard,omitempty"`
	KnowsLag bool     `json:"knows_lag"`
}

type storeState struct {
	Archive
	ranges
	ReadAt  time.Time `json:"read_at,omitzero"`
	Waiting float64   `json:"waiting"` // seconds that the running read has taken
	Error   string    `json:"error,omitempty"`
}

func (p *Page) state() state {
	p.mu.Lock()
	defer p.mu.Unlock()
	f := p.observe()
	s := state{Node: f.Node, Agent: f.Agent, Age: f.Age.Seconds(), Status: f.Status, Members: []member{}, Since: status.Since(f.Status), Findings: status.Explain(f.Status), Details: p.details(f)}
	s.Headline, s.Warnings = status.BackupHeadline(f.Status), f.Status.Warnings()
	s.AgentCommand, s.StoreCommand, s.NodeCommand = control.AgentCommand.String(), control.StoreCommand.String(), control.NodeCommand.String()
	for _, n := range f.Status.Nodes {
		m := member{Node: n, Label: f.Status.Label(n), Address: n.Address(), Zone: p.zones[n.Name], Heard: status.LastHeard(f.Status, n), KnowsLag: f.Status.KnowsLag(n)}
		m.Doing, m.Problems = status.Doing(n), s.Findings.Untold(slices.Concat(n.Notices, []string{n.Ails, n.Damage, n.LastExit, n.Error})...)
		r := f.reportOf(n)
		m.figures = figures{r.Etcd.Quota, r.Etcd.DBInUse, r.Care.Room, r.Etcd.Index, r.Usage, r.CertificateExpires}
		if f.Status.State == control.Healthy && f.Status.Roll != nil { // else the next step has it
			m.Advice = n.Advice()
		}
		s.Members = append(s.Members, m)
	}
	s.Events = append(append([]event{}, p.events...), p.archive.journal...)
	slices.SortStableFunc(s.Events, func(a, b event) int { return a.At.Compare(b.At) })
	slices.Reverse(s.Events)
	if p.read != nil {
		s.Store = &storeState{Archive: p.archive, ranges: p.rangesNow(f.Status), ReadAt: p.readAt, Error: p.readErr}
		if !p.reading.IsZero() {
			s.Store.Waiting = time.Since(p.reading).Seconds()
		}
	}
	return s
}

//go:embed assets
var assets embed.FS

var files = map[string]struct{ name, kind string }{
	"/":                {"assets/index.html", "text/html; charset=utf-8"},
	"/page/app.js":     {"assets/app.js", "text/javascript; charset=utf-8"},
	"/page/charts.js":  {"assets/charts.js", "text/javascript; charset=utf-8"},
	"/page/details.js": {"assets/details.js", "text/javascript; charset=utf-8"},
	"/page/load.js":    {"assets/load.js", "text/javascript; charset=utf-8"},
	"/page/style.css":  {"assets/style.css", "text/css; charset=utf-8"},
	"/page/manual.css": {"assets/manual.css", "text/css; charset=utf-8"},
	"/page/icon.svg":   {"assets/icon.svg", "image/svg+xml"},
}

// policy allows only the page's own files. Trusted Types make the browser refuse to parse
// any string as HTML.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// ServeHTTP answers GET requests for / and for the paths below /page/.
func (p *Page) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
	// A failed write means that the client has gone.
	if f, ok := files[r.URL.Path]; ok {
		body, _ := assets.ReadFile(f.name) // embedded
		h.Set("Content-Type", f.kind)
		_, _ = w.Write(body)
		return
	}
	if name, ok := strings.CutPrefix(r.URL.Path, manualPath); ok {
		if body, kind, err := manualFile(name); err == nil {
			h.Set("Content-Type", kind)
			_, _ = w.Write(body)
			return
		}
	}
	h.Set("Content-Type", "application/json")
	var answer any
	switch r.URL.Path {
	case "/page/state":
		p.noteViewer()
		answer = p.state()
	case "/page/history":
		p.mu.Lock()
		answer = append([]point{}, p.history.points...)
		p.mu.Unlock()
	default:
		w.WriteHeader(http.StatusNotFound)
		answer = control.Error{Message: "no such path: " + r.Method + " " + r.URL.Path}
	}
	_ = json.NewEncoder(w).Encode(answer)
}

func (p *Page) noteViewer() {
	for _, reader := range []chan struct{}{p.viewed, p.viewedAuth} {
		select {
		case reader <- struct{}{}:
		default:
		}
	}
}
