package kubedata

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/putback"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Plan is the writes that undo some deletions in the cluster as it was at Prepare. Nothing is
// remembered between runs: after an interruption, a new plan has what is still missing.
type Plan struct {
	Preview
	// Space is for the check of etcd's quota.
	Space putback.Preview

	found      Found
	live       *live
	keys       *keyCheck // lasts from the preview on, because the deletion may take the objects that it has seen
	values     io.ReaderAt
	err        error // of reading values
	candidates []*candidate
	byName     map[Name]*candidate
	reserve    []*mvccpb.KeyValue // the API server's allocation records
	batches    []batch
	disowned   map[Name]bool              // claims that are written without their owners
	replaced   map[Name][sha256.Size]byte // a digest of the content that Replace overwrites
	// quiet is how long nothing must be deleted before a deletion that is under way counts as stopped. It is 0 without one.
	quiet time.Duration
	// awaitsCollector says that the garbage collector's queue may hold some of the objects.
	awaitsCollector bool
}

// Prepare compares what Find has found with the running cluster.
func Prepare(ctx context.Context, etcd putback.Etcd, found Found, values io.ReaderAt) (*Plan, error) {
	p, err := prepare(ctx, etcd, found, values, newKeyCheck(found.Query.AllowOldKey), func(*Plan) {})
	p.allowForWebhooks(ctx)
	p.checkCollector(ctx)
	p.findVolumesAtRisk(ctx)
	p.describeDiffs(ctx)
	p.Refused = p.refusal()
	return p, cmp.Or(err, p.live.err, p.err)
}

// prepare lets restrict take back writes, before it checks what depends on them.
func prepare(ctx context.Context, etcd putback.Etcd, found Found, values io.ReaderAt, keys *keyCheck, restrict func(*Plan)) (*Plan, error) {
	p := &Plan{Preview: found.Preview, found: found, live: newLive(found.Catalog, etcd), keys: keys, values: values}
	p.byName, p.disowned, p.replaced = map[Name]*candidate{}, map[Name]bool{}, map[Name][sha256.Size]byte{}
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
		isMarked := now != nil && p.isMarkedRecord(now)
		d.Exists = now != nil && !isMarked
		d.UnderWay = d.UnderWay && now != nil && (now.Terminating != nil || isMarked)
	}
	p.compare(ctx)
	restrict(p)
	p.checkReadable(ctx)
	p.checkReleases(ctx)
	p.checkAddresses(ctx)
	p.checkAllotments(ctx)
	p.blockOrphans(ctx)
	p.checkStorage(ctx)
	p.blockOrphans(ctx)
	p.checkCancels(ctx)
	p.order()
	p.reserveAddresses()
	p.describe()
	p.describeForeign(ctx)
	return p, errors.Join(p.live.err, p.err)
}

// refusal says why nothing is to be written, or returns "". A name that cannot come back does not
// stop a cancellation, which may be all that keeps a volume.
func (p *Plan) refusal() string {
	if slices.ContainsFunc(p.candidates, func(c *candidate) bool { return c.Action == Cancel || c.Action == Protect }) {
		return ""
	}
	if c, found := cluster.First(p.candidates, func(c *candidate) bool { return c.Named && c.Action == Blocked }); found {
		return fmt.Sprintf("%s cannot come back: %s", p.live.ref(c.Name), c.Note)
	}
	return ""
}

func (p *Plan) value(c *candidate) []byte {
	value := make([]byte, c.Size)
	if n, err := p.values.ReadAt(value, c.Offset); n < len(value) {
		p.err = fmt.Errorf("reading a temporary file: %w", err)
	}
	return value
}

func (p *Plan) where(is func(*candidate) bool) []*candidate { return slice.Where(p.candidates, is) }

// creates returns the objects with a path that are to be created.
func (p *Plan) creates(path string) []*candidate {
	return p.where(func(c *candidate) bool { return c.Path == path && c.Action == Create })
}

// returning is creates with the objects whose deletion is to be cancelled, or whose content is to be replaced.
func (p *Plan) returning(path string) []*candidate {
	return p.where(func(c *candidate) bool { return c.Path == path && c.isWrittenBack() })
}

// returns reports that the old object itself is brought back.
func (c *candidate) returns() bool { return c.Action == Create || c.Action == Cancel }

// isWrittenBack reports that the object's old content is written, as itself or into the live object.
func (c *candidate) isWrittenBack() bool { return c.returns() || c.Action == Replace }

// isStopping reports that the object can be created only when its terminating self has gone.
func (c *candidate) isStopping() bool { return c.Action == Create && c.now != nil }

// isDue reports that the object belongs in a batch.
func (c *candidate) isDue() bool {
	return c.Action.writes() && c.Action != Wake && c.Action != Adopt && !c.isStopping()
}

// future returns the header that a name will have after the writes, or nil.
func (p *Plan) future(ctx context.Context, n Name) *header {
	if c := p.byName[n]; c != nil && c.returns() {
		return &c.header
	}
	return p.present(ctx, n)
}

// present returns the header of an object that exists and is not terminating, or nil.
func (p *Plan) present(ctx context.Context, n Name) *header {
	if now := p.live.header(ctx, n); now != nil && now.Terminating == nil {
		return &now.header
	}
	return nil
}

// isGarbage reports whether an object has owners, and none of them is found. An owner of an
// unknown kind counts as found, as it does for the garbage collector.
func (p *Plan) isGarbage(ctx context.Context, n Name, h header, find func(context.Context, Name) *header) bool {
	return len(h.Owners) > 0 && !slices.ContainsFunc(h.Owners, func(ref metav1.OwnerReference) bool {
		return p.live.owner(n, ref).Path == "" || p.isFound(ctx, n, ref, find)
	})
}

// blockOrphans leaves out what would lack its namespace, its CRD or its owners.
func (p *Plan) blockOrphans(ctx context.Context) {
	for changed := true; changed; {
		changed = false
		for _, c := range p.where((*candidate).returns) {
			if i := slices.IndexFunc(c.Needs, func(n Name) bool { return p.future(ctx, n) == nil }); i >= 0 {
				p.blockFor(ctx, c, c.Needs[i], p.needs(c.Needs[i]))
			} else if p.isGarbage(ctx, c.Name, c.header, p.future) {
				owner := p.live.owner(c.Name, c.Owners[0])
				p.blockFor(ctx, c, owner, fmt.Sprintf("its owner %s is gone or was replaced, so Kubernetes would delete it again", p.live.ref(owner).Short()))
				// A new owner makes its own ReplicaSets and Jobs.
				c.Missing = c.Named || !isRolloutHistory(c.Path) && c.Path != "jobs"
				if o := p.byName[owner]; o != nil && o.Action == LeftOut {
					c.outcome = outcome{Action: LeftOut, Missing: c.Named}
					if o.Note != "" || c.Named {
						c.Note = fmt.Sprintf("its owner %s is left out", p.live.ref(owner).Short())
					}
				}
			}
			changed = changed || !c.returns()
		}
	}
}

// needs says what to do about a missing object that another needs.
func (p *Plan) needs(n Name) string {
	if c := p.byName[n]; c != nil && !n.isContainer() {
		return fmt.Sprintf("its operator might replace %s, which is missing (%s); to go on without the old one, create a new one first", p.live.ref(n), c.Note)
	}
	return fmt.Sprintf("%s does not exist; undelete or create that first", p.live.ref(n))
}

// blockFor blocks an object for lack of another, which is terminating or gone.
func (p *Plan) blockFor(ctx context.Context, c *candidate, needed Name, ifGone string) {
	if now := p.live.header(ctx, needed); now != nil && now.Terminating != nil {
		c.block("%s is being deleted, and would take it again; undelete that", p.live.ref(needed))
	} else {
		c.block("%s", ifGone)
	}
}

// describe fills in the preview.
func (p *Plan) describe() {
	p.UnderWay = p.quiet > 0
	all := slices.Concat(slice.Map(p.batches, func(b batch) []*candidate { return b.objects })...)
	for _, c := range append(all, p.where(func(c *candidate) bool { return !c.isDue() && !(c.Watched && c.isThere()) })...) {
		o := p.object(c)
		p.Objects = append(p.Objects, o)
		if c.Action.writes() {
			p.Space.Created++
			p.Space.Growth += 2 * putback.Growth(len(o.Key)+int(c.Size)) // putback.Put may write it twice
		}
	}
}

func (p *Plan) object(c *candidate) Object {
	o := Object{Ref: p.live.ref(c.Name), Action: c.Action, Note: c.Note, Missing: c.Missing, Replaceable: c.Replaceable}
	if c.isWrittenBack() {
		o.Grants = p.grants(c)
	}
	return o
}
