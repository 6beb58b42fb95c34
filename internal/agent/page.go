package agent

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/page"
)

// paged is what the API serves: the agent, and a status page that only reads from it.
type paged struct {
	*Agent
	page *page.Page
}

func (a *Agent) withPage() paged {
	p := page.New(a.pageFacts, page.FromStore(a.backups.Store, a.backups.Seal))
	p.AuthEnabled = a.authEnabled
	return paged{a, p}
}

// authEnabled asks the local etcd. One that turns the agent away has authentication on.
func (a *Agent) authEnabled(ctx context.Context) (bool, error) {
	if !a.node.Latest().Report.Etcd.HasQuorum() {
		return false, errors.New("the local etcd does not serve")
	}
	c := a.node.Dial(a.node.ClientURL())
	defer c.Close()
	on, err := c.AuthEnabled(ctx)
	if errors.Is(err, etcd.ErrDenied) {
		return true, nil
	}
	return on, err
}

// Page serves the status page.
func (p paged) Page() http.Handler { return p.page }

func (a *Agent) pageFacts() page.Facts {
	s := a.node.Latest()
	f := page.Facts{Node: a.node.Name, Agent: a.node.AgentURL(), Age: time.Since(s.Observation.Now), Status: a.Status(),
		Reports: append([]cluster.Report{s.Report}, s.Observation.Reports...),
		Setup: page.Setup{Version: a.node.Version, ClientTLS: a.node.Secure.Client == "https", PeerTLS: a.node.Secure.Peer == "https",
			Encrypts: a.backups.Seal.Encrypts(), Signs: a.backups.Seal.Signs()}}
	if age, ships := a.backups.Unshipped(); ships && s.Ready { // a member that does not serve may not know of the newest writes
		f.Unshipped = &age
	}
	return f
}
