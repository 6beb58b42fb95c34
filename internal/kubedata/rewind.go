package kubedata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

// checkRewound fails unless each name of a rewind means one live object.
func (s Search) checkRewound() error {
	for _, t := range s.targets() {
		names := t.names(s.Catalog)
		live := slice.Where(s.Live, func(o current) bool { return slices.Contains(names, o.Name) })
		switch {
		case len(names) == 0:
			return fmt.Errorf("the cluster has no kind %q", t.kind())
		case names[0].Path == releases:
			return errors.New("`helm rollback` undoes the upgrade of a release; to undo an edit of one of its objects, name that object")
		case len(live) == 0:
			return fmt.Errorf("%s does not exist; check its name and its -n, or if it was deleted, run `quorate undelete %[1]s`", s.Catalog.ref(names[0]))
		case len(live) > 1:
			return fmt.Errorf("%s may mean %s or %s; name one of them", t.Object, s.Catalog.ref(live[0].Name).Short(), s.Catalog.ref(live[1].Name).Short())
		}
	}
	return nil
}

// collectRewound saves the named objects as they were at the query's point.
func (c *collector) collectRewound(ctx context.Context) error {
	c.found.From, c.found.To = c.at, c.search.Now
	return c.history.States(ctx, []cluster.Point{c.at}, func(_ int, keys *keytable.Table) error {
		state := &cascade{collector: c, index: &index{keys: keys}}
		for _, o := range c.search.Live {
			kv := state.get(o.Name)
			if kv == nil {
				return cmp.Or(state.err, fmt.Errorf("%s did not exist at --at; `quorate rewind %[1]s` lists its versions", c.ref(o.Name)))
			}
			old := candidate{Name: o.Name, header: headerOf(kv.Value), outcome: outcome{Action: Replace}, Named: true, State: c.at, Created: kv.CreateRevision}
			if o.Path == statefulSets {
				old.Claims = slice.Where(claimsOf(o.Name, kv.Value), state.existed)
			}
			if err := c.add(old, kv.Value); err != nil {
				return err
			}
		}
		return nil
	})
}

// compareRewound decides whether an object needs its old content, and can take it.
func (p *Plan) compareRewound(ctx context.Context, c *candidate) {
	if c.now = p.live.header(ctx, c.Name); c.now == nil || c.now.Terminating != nil {
		c.block("it is being deleted; run `quorate undelete %s` first", p.live.ref(c.Name))
		return
	}
	now := p.live.get(ctx, c.Name).GetValue()
	switch wanted, obstacle := p.replacement(ctx, c, now); {
	case contentDigest(wanted) == contentDigest(now):
		c.outcome = outcome{Action: Exists, Note: "it had the same content at --at, which must be before the edit to undo"}
	case obstacle != nil:
		c.block("%v; choose a later --at, or take what you need from `quorate data get %s --decode --at %s`", obstacle, human.ShellWord(human.Escaped(p.live.key(c.Name))), c.State.At())
	default:
		p.replace(c, now)
	}
	// If that is all, the user meant something that this does not do.
	if added := slice.Without(c.now.Finalizers, c.Finalizers); len(added) > 0 && c.isSame() {
		c.addNote("it keeps its newer finalizers, which `kubectl edit` can remove: " + human.Escaped(strings.Join(added, ", ")))
		c.Missing = c.Action != Replace
	} else if c.Path == namespaces {
		c.addNote("the objects in it are not rewound unless you name them")
		c.Missing = c.Action != Replace
	}
}

// rewoundSecrets words the placeholders for a change that goes back in time.
var rewoundSecrets = strings.NewReplacer(hiddenOld, "(hidden, present value)", hiddenNew, "(hidden, earlier value)")

// describeDiffs shows what each Replace changes, without the values of Secrets.
func (p *Plan) describeDiffs(ctx context.Context) {
	for _, c := range p.where(func(c *candidate) bool { return c.Action == Replace && p.found.Query.Rewind }) {
		now := p.live.get(ctx, c.Name)
		wanted, _ := p.replacement(ctx, c, now.GetValue()) // Apply reports an obstacle that is new
		diff := Viewer{}.Compare(now, &mvccpb.KeyValue{Key: []byte(p.live.key(c.Name)), Value: wanted}).Diff
		if lines := strings.SplitN(diff, "\n", 3); len(lines) == 3 && !c.Opaque && !c.now.Opaque {
			p.Diffs = append(p.Diffs, fmt.Sprintf("--- %s now\n+++ %[1]s with its content at %s\n%s", p.live.ref(c.Name), c.State.At(), rewoundSecrets.Replace(lines[2])))
		}
	}
}
