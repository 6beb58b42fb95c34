package deploy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/deploy/hosts/ssh"
	"github.com/quorate/quorate/internal/sys/slice"
)

// askLimit bounds one question to a host's agent, the way there included.
const askLimit = 20 * time.Second

// asking runs the release's own way to ask the agent, or says by absentCode that
// none is there.
const asking = "[ -e " + Current + `/ask ] || exit 96; exec sh ` + Current + `/ask "$@"`

// absentCode is none of quorate's.
const absentCode = 96

var errAbsent = errors.New("quorate is not installed there")

// ask runs quorate on the host, told how to reach the host's agent.
func (n *Node) ask(ctx context.Context, words ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	var out bytes.Buffer
	err := n.exec(ctx, nil, &out, append([]string{"sh", "-c", asking, "sh"}, words...)...)
	if e := (*ssh.ExitError)(nil); errors.As(err, &e) && e.Code == absentCode {
		err = errAbsent
	}
	return out.String(), err
}

// status is what the host's own agent knows of the cluster.
func (n *Node) status(ctx context.Context) (control.Status, error) {
	return n.told(ctx, "status", "-o", "json")
}

// others is what the other hosts' agents know of it, asked from this host.
func (n *Node) others(ctx context.Context) (control.Status, error) {
	return n.told(ctx, "others", "status", "-o", "json")
}

func (n *Node) told(ctx context.Context, words ...string) (control.Status, error) {
	var s control.Status
	text, err := n.ask(ctx, words...)
	if errors.Is(err, errAbsent) {
		return s, err
	}
	if len(strings.TrimSpace(text)) == 0 {
		return s, errors.Join(errors.New("its agent does not answer"), err)
	}
	if err := json.Unmarshal([]byte(text), &s); err != nil { // the exit code is only the cluster's health
		return s, fmt.Errorf("reading its agent's answer: %w", err)
	}
	return s, nil
}

// Status is the cluster as the best informed of the hosts' agents sees it.
func (f *Fleet) Status(ctx context.Context) (control.Status, error) {
	if err := each(ctx, f.Nodes, func(ctx context.Context, n *Node) error { return n.becomeRoot(ctx) }); err != nil && len(f.Nodes) == 1 {
		return control.Status{}, err
	}
	return best(ctx, f.Nodes)
}

// best asks all their own agents at once. An error only when none answers.
func best(ctx context.Context, nodes []*Node) (control.Status, error) {
	return bestOf(ctx, nodes, (*Node).status)
}

func bestOf(ctx context.Context, nodes []*Node, ask func(*Node, context.Context) (control.Status, error)) (control.Status, error) {
	var best control.Status
	var found bool
	var mu sync.Mutex
	err := each(ctx, nodes, func(ctx context.Context, n *Node) error {
		s, err := ask(n, ctx)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		if !found || better(s, best) {
			best, found = s, true
		}
		return nil
	})
	if !found {
		return best, errors.Join(errors.New("no host's agent answers"), err)
	}
	return best, nil
}

// better says that a tells more than b: a living cluster, then more of it.
func better(a, b control.Status) bool {
	if a.State.ExitCode() != b.State.ExitCode() {
		return a.State.ExitCode() < b.State.ExitCode()
	}
	return len(a.Nodes) > len(b.Nodes)
}

func isMember(n control.Node) bool {
	return slices.Contains([]string{"leader", "voter", "learner"}, n.Role)
}

func votes(n control.Node) bool { return n.Role == "leader" || n.Role == "voter" }

// nodesOf are a status's nodes, as decisions need them: by their etcds, whichever
// agents are silent.
func nodesOf(s control.Status) []hosts.Node {
	return slice.Map(slice.Where(s.Nodes, isMember), func(n control.Node) hosts.Node {
		return hosts.Node{Name: n.Name, Address: n.Address(), Votes: votes(n), Healthy: n.Health == "healthy" || n.Vouched, Slow: n.Slow || n.Fsync >= time.Second}
	})
}

// members is nodesOf, but a member has another name if the host of its name is not that member,
// as when a machine comes back after it was replaced.
func (f *Fleet) members(s control.Status) []hosts.Node {
	all := nodesOf(s)
	for i, m := range all {
		if f.isReplaced(s, m) {
			all[i].Name += " (" + m.Address + ")"
		}
	}
	return all
}

// isReplaced reports that the host of a healthy member's name runs beside that member.
func (f *Fleet) isReplaced(s control.Status, m hosts.Node) bool {
	return m.Healthy && slices.ContainsFunc(s.Nodes, func(spare control.Node) bool {
		given := slices.ContainsFunc(f.Nodes, func(n *Node) bool { return n.Name == spare.Name && n.Address == spare.Address() })
		return given && spare.Name == m.Name && spare.Address() != m.Address && !isMember(spare)
	})
}

// nodeIn finds a host in a status.
func nodeIn(s control.Status, name string) (control.Node, bool) {
	return cluster.First(s.Nodes, func(n control.Node) bool { return n.Name == name })
}
