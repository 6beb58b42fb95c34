package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// The stages of a conversion to TLS.
const (
	ConversionPrepare = "prepare" // some node cannot use TLS with the others yet
	ConversionPeers   = "peers"   // the members move their peer ports to TLS, one at a time
	ConversionClients = "clients" // only clients may still use plain text
)

// Conversion is how far --tls-convert has come.
type Conversion struct {
	Stage      string `json:"stage"`
	WaitingFor string `json:"waiting_for,omitempty"`
	// Converted are the members whose peer port uses TLS.
	Converted int `json:"converted_members"`
	Members   int `json:"members"`
	// Nodes still have --tls-convert.
	Nodes []string `json:"nodes"`
	// PlainClients are connected without TLS, or were in the last hour and since an agent last
	// started: before that, the agents themselves may have been. The most recent is first.
	PlainClients []cluster.PlainClient `json:"plain_clients"`
	// Uncounted are the nodes whose plain clients are not known.
	Uncounted []string `json:"uncounted,omitempty"`
}

// conversionOf returns nil if no node has --tls-convert.
func conversionOf(reports []cluster.Report, members []cluster.Member) *Conversion {
	if !slices.ContainsFunc(reports, func(r cluster.Report) bool { return r.Conversion != nil }) {
		return nil
	}
	c := &Conversion{Stage: ConversionClients, Members: len(members), PlainClients: []cluster.PlainClient{}}
	peers, lastStart := false, time.Time{}
	for _, r := range reports {
		if r.Launched.After(lastStart) {
			lastStart = r.Launched
		}
		if r.Conversion != nil {
			c.add(r)
			peers = peers || r.Conversion.Peers
		}
	}
	for _, m := range members {
		i := slices.IndexFunc(reports, func(r cluster.Report) bool { return m.Listens(r.PeerURL) })
		if i < 0 {
			c.Uncounted = append(c.Uncounted, m.Label())
		}
		if m.UsesTLS() && (i < 0 || reports[i].Conversion == nil || reports[i].Conversion.PeerTLS || !reports[i].Etcd.Running) {
			c.Converted++
		}
	}
	c.PlainClients = slices.DeleteFunc(c.PlainClients, func(p cluster.PlainClient) bool { return p.Open == 0 && p.Last.Before(lastStart) })
	slices.Sort(c.Nodes)
	slices.Sort(c.Uncounted)
	slices.SortFunc(c.PlainClients, func(a, b cluster.PlainClient) int {
		return cmp.Or(min(b.Open, 1)-min(a.Open, 1), b.Last.Compare(a.Last), strings.Compare(a.Host, b.Host))
	})
	switch {
	case len(members) == 0:
		c.Stage, c.WaitingFor = ConversionPrepare, "no member is known"
	case peers && c.Converted < c.Members:
		if c.Stage, c.WaitingFor = ConversionPeers, cluster.ConversionWaits(members, reports); c.WaitingFor != "" && c.Converted == 0 {
			c.Stage = ConversionPrepare
		}
	}
	return c
}

func (c *Conversion) add(r cluster.Report) {
	if c.Nodes = append(c.Nodes, r.Name); !r.Conversion.Counted && r.Disk.State == cluster.DiskData || r.Etcd.Foreign {
		c.Uncounted = append(c.Uncounted, r.Name)
	}
	for _, p := range r.Conversion.PlainClients {
		i := slices.IndexFunc(c.PlainClients, func(known cluster.PlainClient) bool { return known.Host == p.Host })
		if i < 0 {
			c.PlainClients = append(c.PlainClients, p)
			continue
		}
		if c.PlainClients[i].Open += p.Open; p.Last.After(c.PlainClients[i].Last) {
			c.PlainClients[i].Last = p.Last
		}
	}
}

// Describe returns the stage and the plain clients, a line each.
func (c Conversion) Describe(now time.Time) []string {
	stage := fmt.Sprintf("TLS conversion, stage %s: %d of %d members use TLS with their peers", c.Stage, c.Converted, c.Members)
	switch {
	case c.WaitingFor != "":
		stage += "; waiting: " + c.WaitingFor
	case c.Stage == ConversionClients:
		stage += "; once all clients use TLS, remove --tls-convert from " + strings.Join(c.Nodes, ", ")
	}
	var clients []string
	for _, p := range c.PlainClients {
		if p.Open > 0 {
			clients = append(clients, p.Host+" (connected)")
		} else {
			clients = append(clients, fmt.Sprintf("%s (%s ago)", p.Host, max(now.Sub(p.Last), 0).Round(time.Second)))
		}
	}
	if len(c.Uncounted) > 0 {
		clients = append(clients, "not known for "+strings.Join(c.Uncounted, ", ")+" (only a running built-in etcd lists them)")
	}
	return []string{stage, "plain clients: " + cmp.Or(strings.Join(clients, ", "), "none in the last hour, or since a member last restarted")}
}
