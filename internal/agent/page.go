package agent

import (
	"net/http"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/page"
)

// paged is what the API serves: the agent, and a status page that only reads from it.
type paged struct {
	*Agent
	page *page.Page
}

func (a *Agent) withPage() paged {
	return paged{a, page.New(a.pageFacts, page.FromStore(a.backups.Store, a.backups.Seal, a.node.Cluster))}
}

// Page serves the status page.
func (p paged) Page() http.Handler { return p.page }

func (a *Agent) pageFacts() page.Facts {
	s := a.node.Latest()
	return page.Facts{Node: a.node.Name, Agent: a.node.AgentURL(), Age: time.Since(s.Observation.Now), Status: a.Status(),
		Reports: append([]cluster.Report{s.Report}, s.Observation.Reports...), Peers: s.Observation.View.Value().Peers}
}
