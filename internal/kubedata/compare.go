package kubedata

import (
	"context"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/etcd/keytable"
)

// compare decides what becomes of each object whose name exists in the running cluster.
func (p *Plan) compare(ctx context.Context) {
	if p.found.Query.Rewind {
		for _, c := range p.candidates {
			p.compareRewound(ctx, c)
		}
		return
	}
	for _, c := range p.where((*candidate).returns) {
		switch c.now = p.live.header(ctx, c.Name); {
		case c.now == nil:
		case c.isSame():
			p.compareSame(ctx, c)
		case c.now.Terminating != nil:
			c.block("a newer object of that name is being deleted; run the command again when that is gone")
		case c.Opaque || c.now.Opaque:
			p.compareContent(ctx, c, "it has been changed, or created again")
		default:
			p.compareContent(ctx, c, "it was created again, so the deleted one does not come back")
		}
	}
	for _, c := range p.candidates {
		if c.Optional && p.present(ctx, c.Name) != nil {
			c.outcome = outcome{Action: Exists}
		} else if c.Outlived {
			if c.now = p.live.header(ctx, c.Name); !c.isSame() || c.now.Terminating != nil {
				c.outcome = outcome{Action: LeftOut, Note: "it outlived its owner, and was deleted later; to bring it back, name it"}
			} else if c.now.UID == c.UID { // of an encrypted object, that is its bytes
				c.outcome = outcome{Action: Exists}
			}
		}
	}
	p.findQueued(ctx)
	p.findOwnerless(ctx)
	p.findSharedRevisions()
	p.findIdleWorkloads(ctx)
}

// isSame reports that the running cluster has the old object, and not a later one of its name.
func (c *candidate) isSame() bool {
	if c.now == nil {
		return false
	}
	neverWent := (c.Opaque || c.now.Opaque) && c.now.Created == c.Created
	return c.now.UID == c.UID || neverWent
}

// isThere reports that the old object exists, and nothing is wrong with it so far.
func (c *candidate) isThere() bool { return c.Action == Exists && c.isSame() && !c.Missing }

func (p *Plan) compareSame(ctx context.Context, c *candidate) {
	switch {
	case c.now.Terminating != nil && c.Path == "pods":
		c.Note = "a Pod's deletion cannot be cancelled, so it is created again once it has stopped"
	case c.now.Terminating != nil, p.lostItsFinalizer(ctx, c):
		c.Action = Cancel
	case p.isMarkedRecord(c.now) && !c.isUninstalled() && c.now.Modified > c.State.Revision:
		c.Action = Cancel
	case c.UnderWay && !c.Uninstalled && c.now.UID != c.UID:
		p.compareContent(ctx, c, "it is encrypted and has changed since the deletion began, so it may be terminating")
	case c.Named && p.found.Query.Replace && p.hasOtherContent(ctx, c):
		p.compareContent(ctx, c, "it is back, but with other content")
	default:
		c.outcome = outcome{Action: Exists}
	}
}

// hasOtherContent reports that the old object is back, but differs in what Replace can change.
func (p *Plan) hasOtherContent(ctx context.Context, c *candidate) bool {
	now := p.live.get(ctx, c.Name).GetValue()
	wanted, obstacle := p.replacement(ctx, c, now)
	return obstacle == nil && contentDigest(wanted) != contentDigest(now)
}

// isMarkedRecord reports whether an object is a release's record as an uninstall left it.
func (p *Plan) isMarkedRecord(now *current) bool {
	return now.isUninstalled() || p.found.Marks[p.live.key(now.Name)] == now.Modified
}

// findSharedRevisions finds what an earlier run wrote in one transaction, and did not write again
// alone. Watchers may never have seen those objects.
func (p *Plan) findSharedRevisions() {
	back := p.where((*candidate).isThere)
	sharers := map[int64]int{}
	for _, c := range back {
		sharers[c.now.Created]++
		if c.now.Modified != c.now.Created {
			sharers[c.now.Modified]++
		}
	}
	for _, c := range back {
		if sharers[c.now.Modified] > 1 && c.now.Modified > c.State.Revision {
			c.Action = Rewrite
		}
	}
}

// checkReleases keeps the records of an uninstalled release out of the history of a newer one.
func (p *Plan) checkReleases(ctx context.Context) {
	byRelease := map[Name][]*candidate{}
	for _, c := range p.where(func(c *candidate) bool { return c.Uninstalled }) {
		release, _ := releaseOf(c.Name)
		byRelease[release] = append(byRelease[release], c)
	}
	for release, old := range byRelease {
		isBack := slices.ContainsFunc(old, func(c *candidate) bool { return c.isSame() && c.Action != Cancel })
		installedAgain := slices.ContainsFunc(p.live.records(ctx, release), func(now current) bool {
			return now.Created > old[0].State.Revision
		})
		if installedAgain && p.found.Query.Replace && (!isBack || len(p.replaced) > 0) {
			p.Warnings = append(slices.Clip(p.Warnings), fmt.Sprintf("Helm keeps the new values of %s, so give the next `helm upgrade` the old ones, or it undoes this", p.live.ref(release)))
		}
		if isBack || !installedAgain {
			continue
		}
		for _, c := range old {
			if p.found.Query.Replace {
				c.outcome = outcome{Action: LeftOut, Note: "the release was installed again, and keeps its new history"}
			} else {
				c.block("%s has been installed or upgraded since; to put the old content into its objects, add --replace", p.live.ref(release))
			}
		}
	}
}

// records returns those that a release has in the running cluster, without their headers.
func (l *live) records(ctx context.Context, release Name) (all []current) {
	for _, path := range plainDataPaths {
		l.each(ctx, keytable.Prefix(l.key(Name{path, release.Namespace, recordPrefix + release.Name + ".v"})), func(n Name, kv *mvccpb.KeyValue) {
			if of, _ := releaseOf(n); of == release {
				all = append(all, current{Name: n, Created: kv.CreateRevision})
			}
		})
	}
	return all
}
