package bugreport

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
)

// mostAgents bounds how many addresses are asked, whatever the agents name.
const mostAgents = 100

// Collector gathers a report from the agents. Use it once.
type Collector struct {
	// Dial returns a client of the agent at a base URL.
	Dial func(ctx context.Context, base string) *control.Client
	// Timeout bounds each request, beyond the time that the agent may take to read a part.
	Timeout time.Duration
	// Collected is called for each node that has answered, one call at a time.
	Collected func(name string)

	work    sync.WaitGroup
	mu      sync.Mutex
	asked   map[string]*Node // by base URL
	waiting map[string]bool  // likewise
}

// Node is what was collected from one agent.
type Node struct {
	Name, Agent string
	Cluster     string
	// Err is why the agent did not answer. It is not redacted.
	Err error

	identity string            // the same at each address of one agent
	parts    map[string]string // redacted
	missing  map[string]string // why, by part; redacted
}

// Collect asks the agents at these base URLs, and every agent that they know. It returns the nodes sorted by name.
func (c *Collector) Collect(ctx context.Context, bases []string) []*Node {
	c.mu.Lock()
	c.asked, c.waiting = map[string]*Node{}, map[string]bool{}
	c.mu.Unlock()
	for _, base := range bases {
		c.visit(ctx, base, "")
	}
	c.work.Wait()
	all := slices.DeleteFunc(slices.Collect(maps.Values(c.asked)), c.answeredElsewhere)
	slices.SortFunc(all, func(a, b *Node) int { return cmp.Or(cmp.Compare(a.Label(), b.Label()), cmp.Compare(a.Agent, b.Agent)) })
	return all
}

// Waiting lists the nodes that have not finished. It may be called during Collect.
func (c *Collector) Waiting() (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for base := range c.waiting {
		names = append(names, c.asked[base].Label())
	}
	slices.Sort(names)
	return names
}

// Label is the node's name, or its address if no agent has named it. It is safe as a file's name and in a terminal.
func (n *Node) Label() string {
	_, address, _ := strings.Cut(n.Agent, "://")
	return strings.TrimLeft(url.PathEscape(cmp.Or(n.Name, address)), ".")
}

// answeredElsewhere reports whether the same agent was collected at another address, such as a forwarded port.
func (c *Collector) answeredElsewhere(n *Node) bool {
	for _, other := range c.asked {
		if other != n && other.parts != nil && n.parts == nil && other.identity == cmp.Or(n.identity, n.Agent) {
			return true
		}
	}
	return false
}

// visit starts to collect from an address, once.
func (c *Collector) visit(ctx context.Context, base, name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.asked[base]; n != nil {
		n.Name = cmp.Or(n.Name, name)
		return
	}
	n := &Node{Name: name, Agent: base}
	if len(c.asked) >= mostAgents {
		n.Err = fmt.Errorf("not asked: a report covers %d agents at most", mostAgents)
	}
	if c.asked[base] = n; n.Err != nil || c.answeredElsewhere(n) {
		return
	}
	c.waiting[base] = true
	c.work.Go(func() {
		c.collect(ctx, n)
		c.mu.Lock()
		defer c.mu.Unlock()
		if delete(c.waiting, base); n.parts != nil {
			c.Collected(n.Label())
		}
	})
}

func (c *Collector) collect(ctx context.Context, n *Node) {
	agent := c.Dial(ctx, n.Agent)
	report, err := within(ctx, c.Timeout, agent.Report)
	if !c.claim(n, report, err) {
		return
	}
	var parts sync.WaitGroup
	for _, part := range []string{statusPart, observationPart, versionsPart, settingsPart, agentLogPart, etcdLogPart, journalPart} {
		parts.Go(func() {
			d := c.fetch(ctx, agent, report, part)
			c.mu.Lock()
			if d.Content != "" {
				n.parts[part] = d.Content
			}
			if d.Missing != "" {
				n.missing[part] = d.Missing
			}
			c.mu.Unlock()
			for base, name := range agentsIn(part, d.Content, n.Agent) {
				c.visit(ctx, base, name)
			}
		})
	}
	parts.Wait()
}

// claim records who has answered, and reports whether its parts are to be fetched at this address.
func (c *Collector) claim(n *Node, report cluster.Report, err error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.Err = err; err != nil {
		return false
	}
	n.Name, n.Cluster, n.identity = report.Name, report.Cluster, cmp.Or(report.Agent, n.Agent)
	if c.answeredElsewhere(n) {
		return false
	}
	n.parts, n.missing = map[string]string{}, map[string]string{}
	return true
}

func within[A any](ctx context.Context, limit time.Duration, ask func(context.Context) (A, error)) (A, error) {
	call, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	a, err := ask(call)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("no answer within %s: %w", limit, err)
	}
	return a, err
}

// fetch asks for one part. A viewer's certificate still gives the parts that have other routes.
func (c *Collector) fetch(ctx context.Context, agent *control.Client, report cluster.Report, part string) control.Diagnostic {
	var r Redactor
	d, err := within(ctx, c.Timeout+readLimit, func(ctx context.Context) (control.Diagnostic, error) { return agent.Diagnostic(ctx, part) })
	if errors.Is(err, control.ErrDenied) {
		switch part {
		case versionsPart:
			return control.Diagnostic{Content: string(encode(map[string]string{"quorate": report.Version, "etcd": report.Etcd.Version}))}
		case statusPart:
			d.Content, err = redacted(within(ctx, c.Timeout, agent.Status))
		case observationPart:
			d.Content, err = redacted(within(ctx, c.Timeout, agent.Explain))
		default:
			err = errors.New("the certificate lacks the role operator; get one with `quorate tls issue --role operator`")
		}
	}
	if err != nil {
		return control.Diagnostic{Missing: r.Text(err.Error())}
	}
	return d
}

func redacted[A any](document A, err error) (string, error) {
	if err != nil {
		return "", err
	}
	return new(Redactor).document(document)
}

// agentsIn returns the names of the agents that a part lists, by base URL. The observation also
// has those that its node has never heard from. They get the scheme of base, so TLS is never dropped.
func agentsIn(part, content, base string) map[string]string {
	scheme, _, _ := strings.Cut(base, "://")
	found := map[string]string{}
	switch part {
	case statusPart:
		var s control.Status
		_ = json.Unmarshal([]byte(content), &s) // a missing part lists nobody
		for _, n := range s.Nodes {
			if _, address, ok := strings.Cut(n.Agent, "://"); ok {
				found[scheme+"://"+address] = n.Name
			}
		}
	case observationPart:
		var e control.Explanation
		_ = json.Unmarshal([]byte(content), &e)
		for _, p := range e.Observation.View.Value().Peers {
			if p.Alive() {
				found[p.AgentURL(scheme)] = p.Name
			}
		}
	}
	return found
}
