package kubedata

import (
	"cmp"
	"maps"
	"slices"

	"github.com/quorate/quorate/internal/sys/slice"
)

// Controllers run while the objects are written. DESIGN.md gives the reason for each rule here.

// rank orders the objects that have no owner among those to write.
type rank int

const (
	rankDefinition rank = iota
	rankNamespace       // with its default ServiceAccount, which a controller would create at once
	rankPassive         // no controller creates anything for it
	rankOwnsClaims
	rankWorkload
	rankCustom
	rankOpaque // its owner may be any of the others
)

func rankOf(c *candidate) rank {
	switch c.Path {
	case definitions:
		return rankDefinition
	case namespaces:
		return rankNamespace
	case "serviceaccounts":
		if c.Name.Name == "default" {
			return rankNamespace
		}
	case "secrets", "configmaps":
		if c.Opaque {
			return rankOpaque
		}
	case "deployments", statefulSets, "daemonsets", "replicasets", "controllers", "cronjobs", "jobs", "pods", "ingress", "horizontalpodautoscalers",
		openShiftPath + "deploymentconfigs", openShiftPath + "buildconfigs":
		return rankWorkload
	}
	if isCustom(c.Path) {
		return rankCustom
	}
	return rankPassive
}

// One transaction stays within etcd's default limits of 128 operations and 1.5 MiB.
const (
	batchObjects = 128
	batchBytes   = 1 << 20
)

// batch is an owner with its direct dependents, or several of those in one transaction.
type batch struct {
	objects []*candidate
	stage   int // the controllers get time to see one stage before the next is written
	rank    rank
}

func (b batch) fits() bool {
	size := slice.Sum(b.objects, func(c *candidate) int64 { return c.Size })
	return len(b.objects) == 1 || len(b.objects) <= batchObjects && size <= batchBytes
}

// order divides the objects into transactions. It fills them from the end, so that custom
// resources share one with the encrypted Secrets that they may own.
func (p *Plan) order() {
	for _, family := range slices.Backward(p.families()) {
		if n := len(p.batches); n > 0 {
			joined := p.batches[n-1]
			joined.objects = slices.Concat(family.objects, joined.objects)
			if joined.stage == family.stage && min(joined.rank, rankOwnsClaims) == min(family.rank, rankOwnsClaims) && joined.fits() {
				p.batches[n-1] = joined
				continue
			}
		}
		p.batches = append(p.batches, family)
	}
	slices.Reverse(p.batches)
}

// families returns the groups that each need one transaction, in order.
func (p *Plan) families() (all []batch) {
	depths, dependents := map[Name]int{}, map[*candidate][]*candidate{}
	for _, c := range p.where((*candidate).isDue) {
		switch depth := p.depth(c, depths); {
		case c.Action == Protect: // first, because a later plan would see its owner, and no danger
			all = append(all, batch{[]*candidate{c}, 1, rankDefinition})
		case !c.returns() && rankOf(c) == rankOpaque: // before the workloads, which would start with the newer content
			all = append(all, batch{[]*candidate{c}, 1, rankPassive})
		case !c.returns(): // it exists, and keeps its owners
			all = append(all, batch{[]*candidate{c}, 1, rankOf(c)})
		case depth == 1 && rankOf(p.lastOwner(c)) > rankNamespace && p.lastOwner(c).returns() && p.lastOwner(c).isDue():
			dependents[p.lastOwner(c)] = append(dependents[p.lastOwner(c)], c)
		case depth > 1 && isRolloutHistory(c.Path):
			c.Action = LeftOut
		case depth > 1 && c.Path == claims:
			all = append(all, p.disown(c))
		default:
			dependents[c] = slices.Insert(dependents[c], 0, c)
		}
	}
	for _, head := range slices.SortedFunc(maps.Keys(dependents), func(a, b *candidate) int { return a.compare(b.Name) }) {
		all = append(all, p.family(dependents[head], depths[head.Name])...)
	}
	slices.SortStableFunc(all, func(a, b batch) int { return cmp.Or(a.stage-b.stage, int(a.rank-b.rank)) })
	return all
}

// family ranks an owner and the dependents after it, and divides them if one transaction cannot hold them.
func (p *Plan) family(objects []*candidate, depth int) (parts []batch) {
	slices.SortStableFunc(objects[1:], func(a, b *candidate) int { return int(rankOf(a) - rankOf(b)) })
	b := batch{stage: max(depth, 1), rank: max(rankOf(objects[0]), rankOf(objects[len(objects)-1]))}
	if b.rank == rankDefinition && depth == 0 {
		b.stage = 0
	} else if slices.ContainsFunc(objects, func(c *candidate) bool { return c.Path == claims }) {
		b.rank = min(b.rank, rankOwnsClaims)
	}
	if depth == 1 { // after the namespace or the CRD that owns it
		b.rank = max(b.rank, rankPassive)
	}
	for _, c := range objects {
		larger := b
		switch larger.objects = append(slices.Clip(b.objects), c); {
		case c.Path == claims && (!larger.fits() || len(parts) > 0):
			parts = append(parts, p.disown(c))
		case larger.fits():
			b = larger
		default:
			parts = append(parts, b)
			b.objects = []*candidate{c}
		}
	}
	return append(parts, b)
}

// disown lets a claim come before its owner, when the two cannot share a transaction. Apply adopts it at the end.
func (p *Plan) disown(c *candidate) batch {
	p.disowned[c.Name] = true
	return batch{[]*candidate{c}, 1, rankPassive}
}

// owners returns those owners of an object that the deletions took too.
func (p *Plan) owners(c *candidate) (all []*candidate) {
	for _, ref := range c.Owners {
		if o := p.byName[p.live.owner(c.Name, ref)]; o != nil && o != c && o.is(ref) {
			all = append(all, o)
		}
	}
	return all
}

func (p *Plan) lastOwner(c *candidate) *candidate {
	return slices.MaxFunc(p.owners(c), func(a, b *candidate) int { return cmp.Or(int(rankOf(a)-rankOf(b)), a.compare(b.Name)) })
}

// depth is the length of the longest chain of owners above an object.
func (p *Plan) depth(c *candidate, known map[Name]int) int {
	depth, seen := known[c.Name]
	if !seen {
		known[c.Name] = -1 // ends a cycle
		for _, o := range p.owners(c) {
			depth = max(depth, p.depth(o, known)+1)
		}
		known[c.Name] = depth
	}
	return depth
}
