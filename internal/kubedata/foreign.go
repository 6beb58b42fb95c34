package kubedata

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

// foreignDeletion is that of an object which another API server keeps in this etcd. It may belong
// to another cluster, so it is only named.
type foreignDeletion struct {
	Ref
	at cluster.Point
}

func (ds *deletions) hearForeign(c keytable.Change, at func() cluster.Point) {
	if !c.Deleted || strings.Contains(c.Key, "/events/") {
		return
	}
	if value := c.Previous().GetValue(); IsObject(value) {
		dir := path.Dir(c.Key)
		kind := cmp.Or(headerOf(value).Type.Kind, path.Base(path.Dir(dir)))
		ds.foreign = append(ds.foreign, foreignDeletion{Ref{Key: c.Key, Kind: kind, Namespace: path.Base(dir), Name: path.Base(c.Key)}, at()})
	}
}

// foreignOf returns the foreign objects that went while a namespace was terminating.
func (ds *deletions) foreignOf(d *deletion) []Ref {
	if d.Path != namespaces {
		return nil
	}
	return slice.Pick(ds.foreign, func(other foreignDeletion) (Ref, bool) {
		return other.Ref, other.Namespace == d.Name.Name && isBetween(other.at, d.began, d.ended)
	})
}

// describeForeign adds the foreign objects that are still gone to the preview.
func (p *Plan) describeForeign(ctx context.Context) {
	for _, ref := range p.found.Foreign {
		exists := false
		p.live.each(ctx, keytable.Key(ref.Key), func(Name, *mvccpb.KeyValue) { exists = true })
		if !exists {
			note := fmt.Sprintf("another API server stored it; to bring it back, run `quorate rewind --only-missing %s --at %s`", human.KeyFlag("--prefix", path.Dir(ref.Key)+"/"), p.Deletions[0].At)
			p.Objects = append(p.Objects, Object{Ref: ref, Action: LeftOut, Note: note, Missing: true})
		}
	}
}
