package top

import (
	"cmp"
	"slices"
	"time"
)

// Questions to the built-in etcd.
const (
	LoadQuestion     = "load"     // for a Local
	SlownessQuestion = "slowness" // for a cluster.SlowRequests, or null
)

// Local is one member's load (GET /v1/top/local). It is for other agents only.
type Local struct {
	Member  Member       `json:"member"`
	Total   Total        `json:"total"`
	Clients []ClientLoad `json:"clients,omitempty"`
	Groups  []Group      `json:"groups,omitempty"`
	Slowest []Request    `json:"slowest,omitempty"`
}

// Group is the whole load under a prefix of one part, such as "/registry/", or of two.
type Group struct {
	// Parent is the first part. Child is both parts, or empty for the group of the parent itself.
	Parent string `json:"parent"`
	Child  string `json:"child,omitempty"`
	Load
}

// Missing is the Local of a member whose load is unknown.
func Missing(cause Cause, reason string) Local {
	return Local{Member: Member{Unavailable: cause, Reason: reason}}
}

// WithoutKeys returns the load for a caller who may not see keys.
func (l Local) WithoutKeys() Local {
	l.Groups, l.Slowest = nil, withoutKeys(l.Slowest)
	return l
}

const (
	// listed is how long a view's lists are.
	listed = 50
	// SlowestListed is how many slow requests a view has.
	SlowestListed = 10
)

// Merge adds up the members' loads.
func Merge(cluster string, at time.Time, members []Local) View {
	v := View{Cluster: cluster, At: at, Window: Window, Members: []Member{}, Slowest: []Request{}}
	var clients []ClientLoad
	var groups []Group
	for _, l := range members {
		l.Member.Counts = l.Total.Counts
		v.Members = append(v.Members, l.Member)
		v.Total = Total{v.Total.plus(l.Total.Load, 1), v.Total.Held.add(l.Total.Held)}
		clients, groups = append(clients, l.Clients...), append(groups, l.Groups...)
		for _, r := range l.Slowest {
			r.Member = l.Member.Name
			v.Slowest = append(v.Slowest, r)
		}
	}
	v.Total.Load = v.Total.plus(Load{}, 1) // never null in JSON
	v.Clients, v.Prefixes, v.Slowest = HeaviestClients(clients, listed), prefixes(HeaviestGroups(groups, len(groups))), Slowest(v.Slowest)
	return v
}

// One is the load of one operation.
func One(operation string, c Counts) Load { return Load{c, []Operation{{operation, c}}} }

// Add returns the sum of two loads.
func (l Load) Add(other Load) Load { return l.plus(other, 1) }

// plus returns l with n times other added. No count falls below zero: a parent may have been
// counted for a shorter time than its child.
func (l Load) plus(other Load, n int64) Load {
	sum := Load{Operations: append([]Operation{}, l.Operations...)}
	for _, o := range other.Operations {
		i := slices.IndexFunc(sum.Operations, func(p Operation) bool { return p.Name == o.Name })
		if i < 0 {
			i, sum.Operations = len(sum.Operations), append(sum.Operations, Operation{Name: o.Name})
		}
		c := sum.Operations[i].Plus(o.Counts, n)
		sum.Operations[i].Counts = Counts{max(c.Requests, 0), max(c.BytesIn, 0), max(c.BytesOut, 0), max(c.Time, 0), max(c.Events, 0)}
	}
	sum.Operations = slices.DeleteFunc(sum.Operations, func(o Operation) bool { return o.Requests == 0 && o.Events == 0 && o.Bytes() == 0 })
	slices.SortFunc(sum.Operations, func(a, b Operation) int { return cmp.Or(heavier(a.Counts, b.Counts), cmp.Compare(a.Name, b.Name)) })
	for _, o := range sum.Operations {
		sum.Counts = sum.Plus(o.Counts, 1)
	}
	return sum
}

func (h Held) add(other Held) Held { return Held{h.Watches + other.Watches, h.Leases + other.Leases} }

func heavier(a, b Counts) int {
	return cmp.Or(cmp.Compare(b.Bytes(), a.Bytes()), cmp.Compare(b.Requests, a.Requests))
}

// HeaviestClients adds up the rows of each client. It returns the n clients with the most bytes,
// and the n/5 with the most watches and with the most leases: a leak moves few bytes.
func HeaviestClients(rows []ClientLoad, n int) []ClientLoad {
	all, at := []ClientLoad{}, map[Client]int{}
	for _, r := range rows {
		i, seen := at[r.Client]
		if !seen {
			i, all = len(all), append(all, ClientLoad{Client: r.Client})
			at[r.Client] = i
		}
		all[i].Load, all[i].Held = all[i].Load.plus(r.Load, 1), all[i].Held.add(r.Held)
	}
	keep := map[Client]bool{}
	first := func(n int, counts func(ClientLoad) bool, order func(a, b ClientLoad) int) {
		slices.SortFunc(all, func(a, b ClientLoad) int {
			return cmp.Or(order(a, b), cmp.Compare(a.Client.Address, b.Client.Address), cmp.Compare(a.Client.Certificate, b.Client.Certificate), cmp.Compare(a.Client.User, b.Client.User))
		})
		for _, c := range all[:min(n, len(all))] {
			keep[c.Client] = keep[c.Client] || counts(c)
		}
	}
	first(n/5, func(c ClientLoad) bool { return c.Watches > 0 }, func(a, b ClientLoad) int { return cmp.Compare(b.Watches, a.Watches) })
	first(n/5, func(c ClientLoad) bool { return c.Leases > 0 }, func(a, b ClientLoad) int { return cmp.Compare(b.Leases, a.Leases) })
	first(n, func(c ClientLoad) bool { return len(c.Operations) > 0 }, func(a, b ClientLoad) int { return heavier(a.Counts, b.Counts) })
	return slices.DeleteFunc(all, func(c ClientLoad) bool { return !keep[c.Client] })
}

// HeaviestGroups adds up the rows of each group, and returns the n with the most bytes.
func HeaviestGroups(rows []Group, n int) []Group {
	all, at := []Group{}, map[[2]string]int{}
	for _, r := range rows {
		i, seen := at[[2]string{r.Parent, r.Child}]
		if !seen {
			i, all = len(all), append(all, Group{Parent: r.Parent, Child: r.Child})
			at[[2]string{r.Parent, r.Child}] = i
		}
		all[i].Load = all[i].plus(r.Load, 1)
	}
	slices.SortFunc(all, func(a, b Group) int {
		return cmp.Or(heavier(a.Counts, b.Counts), cmp.Compare(a.Parent, b.Parent), cmp.Compare(a.Child, b.Child))
	})
	return all[:min(n, len(all))]
}

// prefixes lists each child that has a hundredth of its parent's bytes or requests. The others stay in
// their parent, so that a load spread over "jobs/1/", "jobs/2/" and so on shows as "jobs/".
func prefixes(groups []Group) []PrefixLoad {
	whole, rest, rows := map[string]Counts{}, map[string]Load{}, []PrefixLoad{}
	for _, g := range groups {
		if g.Child == "" {
			whole[g.Parent], rest[g.Parent] = g.Counts, g.Load
		}
	}
	for _, g := range groups {
		p := whole[g.Parent]
		if g.Child != "" && len(rows) < listed/2 && (100*g.Bytes() >= p.Bytes() || g.Requests > 0 && 100*g.Requests >= p.Requests) {
			rows, rest[g.Parent] = append(rows, PrefixLoad{g.Child, g.Load}), rest[g.Parent].plus(g.Load, -1)
		}
	}
	for parent, load := range rest {
		if len(load.Operations) > 0 {
			rows = append(rows, PrefixLoad{parent, load})
		}
	}
	slices.SortFunc(rows, func(a, b PrefixLoad) int { return cmp.Or(heavier(a.Counts, b.Counts), cmp.Compare(a.Prefix, b.Prefix)) })
	return rows[:min(listed, len(rows))]
}

// Slowest sorts the requests, and returns the slowest.
func Slowest(all []Request) []Request {
	slices.SortStableFunc(all, func(a, b Request) int { return cmp.Compare(b.Duration, a.Duration) })
	return all[:min(SlowestListed, len(all))]
}
