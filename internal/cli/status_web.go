package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
)

// serveWeb relays an agent's status page to a local browser until ctx ends. It starts no browser,
// because other users could read the secret URL among that program's arguments.
func (c *statusCmd) serveWeb(ctx context.Context, out io.Writer) error {
	if c.Watch || c.Output == "json" {
		return input.Bad(errors.New("web: cannot be combined with --watch or -o json"))
	}
	if _, err := c.ask(ctx); errors.As(err, &input.Error{}) {
		return err
	} else if err != nil {
		return noQuorum{err}
	}
	shown := &shownAgent{target: c.Target, http: c.HTTPClient()}
	if !shown.choose(ctx) {
		return noQuorum{errors.New("no agent answers")}
	}
	relay := app.PageRelay{Agent: func() string { return shown.agent.Load().Base() }, Transport: shown.http.Transport}
	address, err := relay.Listen(ctx)
	if err != nil {
		return fmt.Errorf("listening on loopback: %w", err)
	}
	fmt.Fprintf(out, "Open this private address in a browser on this machine. Ctrl-C ends it.\n%s\n", address)
	ctx, cancel := context.WithCancel(ctx)
	var following sync.WaitGroup
	defer following.Wait()
	defer cancel()
	following.Go(func() { shown.follow(ctx) })
	return relay.Serve(ctx)
}

// shownAgent is the agent whose page is shown. It stays the same while it answers, because
// each agent has its own charts and events.
type shownAgent struct {
	target config.Target
	http   *http.Client
	agent  atomic.Pointer[control.Client]
	last   control.Status // its newest, which names the other agents
}

func (s *shownAgent) follow(ctx context.Context) {
	for clock.Sleep(ctx, time.Second) == nil {
		if !s.takeFirst(ctx, []*control.Client{s.agent.Load()}) {
			s.choose(ctx)
		}
	}
}

// choose tries the target's agents, and those that the last status has named.
func (s *shownAgent) choose(ctx context.Context) (found bool) {
	urls, _ := s.target.Agents(ctx) // the discovery provider may be down
	for _, n := range s.last.Nodes {
		needsTLS := !s.target.Files().Empty()
		if n.Agent != "" && (!needsTLS || strings.HasPrefix(n.Agent, "https://")) && !slices.Contains(urls, n.Agent) {
			urls = append(urls, n.Agent)
		}
	}
	return s.takeFirst(ctx, slice.Map(urls, func(u string) *control.Client { return control.NewClient(u, s.http) }))
}

// takeFirst takes the first of the agents that answers for the same cluster.
func (s *shownAgent) takeFirst(ctx context.Context, agents []*control.Client) (found bool) {
	for i, t := range askTogether(ctx, agents, s.target.Timeout) {
		if t.err == nil && (s.last.Cluster == "" || t.status.Cluster == s.last.Cluster) {
			s.agent.Store(agents[i])
			s.last = t.status
			return true
		}
	}
	return false
}
