package kubedata

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/etcd/putback"
)

// Plan is the writes that undo some deletions in the cluster as it was at Prepare. Nothing is
// remembered between runs: after an interruption, a new plan has what is still missing.
type Plan struct {
	Preview
	// Space is for the check of etcd's quota.
	Space putback.Preview

	found      Found
	live       *live
	values     io.ReaderAt
	err        error // of reading values
	candidates []*candidate
	byName     map[Name]*candidate
	reserve    []*mvccpb.KeyValue // the API server's allocation records
	batches    []batch
	disowned   map[Name]bool // claims that are written without their owners
}

// Prepare compares what Find has found with the running cluster.
func Prepare(ctx context.Context, etcd putback.Etcd, found Found, values io.ReaderAt) (*Plan, error) {
	p := &Plan{Preview: found.Preview, found: found, live: newLive(found.Catalog, etcd), values: values, byName: map[Name]*candidate{}, disowned: map[Name]bool{}}
	p.Deletions, p.Objects = append([]Deletion{}, p.Deletions...), []Object{}
	var names []Name
	for _, d := range p.Deletions {
		n, _ := p.live.parse(d.Key)
		names = append(names, n)
	}
	for _, c := range found.Candidates {
		p.candidates, p.byName[c.Name], names = append(p.candidates, &c), &c, append(names, c.Name)
	}
	p.live.load(ctx, names)
	for i := range p.Deletions {
		d, now := &p.Deletions[i], p.live.header(ctx, names[i])
		d.UnderWay, d.Exists = d.UnderWay && now != nil && now.Terminating != nil, now != nil
	}
	if p.Refused = p.stillDeleting(ctx); p.Refused == "" {
		p.keepExisting(ctx)
		p.checkAddresses(ctx)
		p.blockOrphans(ctx)
		p.checkStorage(ctx)
		p.blockOrphans(ctx)
		p.order()
		p.reserveAddresses()
		p.describe()
	}
	return p, errors.Join(p.live.err, p.err)
}

func (p *Plan) value(c *candidate) []byte {
	value := make([]byte, c.Size)
	if n, err := p.values.ReadAt(value, c.Offset); n < len(value) {
		p.err = fmt.Errorf("reading a temporary file: %w", err)
	}
	return value
}

// creates returns the objects to create: all, or those with one of these paths.
func (p *Plan) creates(paths ...string) []*candidate {
	return slices.DeleteFunc(slices.Clone(p.candidates), func(c *candidate) bool {
		return c.Action != Create || len(paths) > 0 && !slices.Contains(paths, c.Path)
	})
}

// future returns the header that a name will have after the writes, or nil.
func (p *Plan) future(ctx context.Context, n Name) *header {
	if c := p.byName[n]; c != nil && c.Action == Create {
		return &c.header
	}
	if h := p.live.header(ctx, n); h != nil && h.Terminating == nil {
		return h
	}
	return nil
}

// isGarbage reports whether an object has owners, and none of them is found. An owner of an
// unknown kind counts as found, as it does for the garbage collector.
func (p *Plan) isGarbage(ctx context.Context, n Name, h header, find func(context.Context, Name) *header) bool {
	return len(h.Owners) > 0 && !slices.ContainsFunc(h.Owners, func(ref metav1.OwnerReference) bool {
		owner := p.live.owner(n, ref)
		if owner.Path == "" {
			return true
		}
		found := find(ctx, owner)
		return found != nil && found.is(ref)
	})
}

// stillDeleting says what the deletions have yet to take, or returns "". Pods that a controller
// makes again do not count, because one on a dead node never goes.
func (p *Plan) stillDeleting(ctx context.Context) string {
	for _, c := range p.creates() {
		for _, n := range append(c.containers(), c.Name) {
			if why := p.live.terminating(ctx, n); why != "" {
				return why
			}
		}
		if now := p.live.header(ctx, c.Name); now != nil && p.isGarbage(ctx, c.Name, *now, p.live.header) {
			return underWay(fmt.Sprintf("the garbage collector has not deleted %s yet", p.live.ref(c.Name)))
		}
	}
	return ""
}

func (p *Plan) keepExisting(ctx context.Context) {
	for _, c := range p.creates() {
		switch now := p.live.header(ctx, c.Name); {
		case now == nil:
		case now.UID == c.UID:
			c.Action = Exists
		case now.Opaque || c.Opaque:
			c.Action, c.Note = Exists, "it has been changed, or created again"
		default:
			c.Action, c.Note = Exists, "it was created again, so the deleted one does not come back"
		}
	}
}

// blockOrphans leaves out what would lack its namespace, its CRD or its owners.
func (p *Plan) blockOrphans(ctx context.Context) {
	for changed := true; changed; {
		changed = false
		for _, c := range p.creates() {
			if i := slices.IndexFunc(c.Needs, func(n Name) bool { return p.future(ctx, n) == nil }); i >= 0 {
				c.Action, c.Note = Blocked, fmt.Sprintf("%s does not exist; undelete or create that first", p.live.ref(c.Needs[i]))
			} else if p.isGarbage(ctx, c.Name, c.header, p.future) {
				owner := p.live.owner(c.Name, c.Owners[0])
				c.Action, c.Note = Blocked, fmt.Sprintf("its owner %s is gone or was replaced, so Kubernetes would delete it again", p.live.ref(owner).Short())
				if o := p.byName[owner]; o != nil && o.Action == LeftOut && o.Note == "" {
					c.Action, c.Note = LeftOut, ""
				}
			}
			changed = changed || c.Action != Create
		}
	}
}

// describe fills in the preview.
func (p *Plan) describe() {
	for _, b := range p.batches {
		for _, c := range b.objects {
			o := Object{p.live.ref(c.Name), Create, p.grants(c), c.Note}
			p.Objects = append(p.Objects, o)
			p.Space.Created, p.Space.Growth = p.Space.Created+1, p.Space.Growth+2*putback.Growth(len(o.Key)+int(c.Size)) // putback.Put writes twice
		}
	}
	for _, c := range p.candidates {
		ref := p.live.ref(c.Name)
		if c.Action != Create {
			p.Objects = append(p.Objects, Object{Ref: ref, Action: c.Action, Note: c.Note})
		}
		if c.Named && c.Action == Blocked {
			p.Refused = fmt.Sprintf("%s cannot come back: %s", ref, c.Note)
		}
	}
}

// grants says which rights an object gives, or returns "".
func (p *Plan) grants(c *candidate) string {
	type subject struct{ Kind, Name string }
	var o struct {
		Type     string
		RoleRef  subject
		Subjects []subject
	}
	switch c.Path {
	case "roles", "clusterroles":
		return "its rules, to all who are bound to it"
	case "serviceaccounts":
		return "its unexpired tokens work again"
	case "secrets":
		if readInto(p.value(c), &o) != nil {
			return ""
		} else if o.Type == "kubernetes.io/service-account-token" || o.Type == "bootstrap.kubernetes.io/token" {
			return "this token works again"
		}
	case "rolebindings", "clusterrolebindings":
		if readInto(p.value(c), &o) != nil || len(o.Subjects) == 0 {
			return "its role, to its subjects"
		}
		var to []string
		for _, s := range o.Subjects {
			to = append(to, s.Kind+" "+s.Name)
		}
		return o.RoleRef.Kind + " " + o.RoleRef.Name + " to " + strings.Join(to, ", ")
	}
	return ""
}
