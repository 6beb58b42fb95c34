package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/agenttest"
)

// tracerOf is a source that knows what has become of machines.
type tracerOf struct {
	view  cluster.View
	asked []string
}

func (s *tracerOf) View(context.Context) (cluster.View, error) { return s.view, nil }
func (s *tracerOf) Ask(names []string)                         { s.asked = names }

// An agent that starts after a member has left the group has seen nothing: until
// the source has been asked about that member, its machine may exist.
func TestAMemberNobodyAskedAboutIsNotGone(t *testing.T) {
	source := &tracerOf{view: cluster.View{Authoritative: true, Peers: []cluster.Peer{agenttest.CloudPeer("a", "a", cluster.Running, false)}}}
	a := listener(t, node.Config{})
	a.Source = source
	a.setView(source.view, nil)
	left := func() []string {
		o := plan.Observation{Now: time.Now()}
		o.Ledger.Checkpoint = cluster.Known(cluster.Checkpoint{Members: []cluster.Member{{ID: 1, Name: "a"}, {ID: 2, Name: "b"}, {ID: 3}}})
		a.mu.Lock()
		defer a.mu.Unlock()
		o.View = a.view
		o.View = a.viewWithLeft(o)
		var names []string
		for _, p := range o.View.Value().Left {
			names = append(names, p.Name)
		}
		return names
	}
	if got := left(); !slices.Equal(got, []string{"b"}) {
		t.Errorf("before the source was asked: %v", got)
	}
	asked := a.askForMembers()
	if !slices.Equal(source.asked, []string{"a", "b"}) {
		t.Errorf("asked about %v", source.asked)
	}
	a.setView(source.view, nil, asked...)
	if got := left(); got != nil {
		t.Errorf("after it was asked, and said nothing of b: %v", got)
	}
}

// Each answer of AWS has an id of its own in its text.
func TestTheSameFailureIsLoggedOnce(t *testing.T) {
	var log bytes.Buffer
	a := listener(t, node.Config{Log: slog.New(slog.NewTextHandler(&log, nil))})
	denied := func(i int) error {
		return fmt.Errorf("https response error StatusCode: 403, RequestID: %d, api error AccessDenied", i)
	}
	for i := range 3 {
		a.setView(cluster.View{}, denied(i))
	}
	const said = "peer discovery failed; retrying"
	if n := strings.Count(log.String(), said); n != 1 {
		t.Errorf("%q: %d times, want once", said, n)
	}
}

func TestDiscoveryError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := listener(t, node.Config{})
		for i, step := range []struct {
			after time.Duration
			err   error
			want  string
		}{
			{time.Hour, errors.New("timeout"), ""},
			{failingAfter - 1, errors.New("timeout"), ""},
			{1, errors.New("denied"), "denied"},
			{time.Second, nil, ""},
			{time.Hour, errors.New("denied"), ""},
		} {
			time.Sleep(step.after)
			if a.setView(cluster.View{}, step.err); a.DiscoveryError() != step.want {
				t.Errorf("step %d: %q, want %q", i, a.DiscoveryError(), step.want)
			}
		}
	})
}
