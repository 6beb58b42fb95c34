package kubedata

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Version is sent in a query and in its preview, and never read. Without it, an agent of 0.5.0
// refuses to cancel a deletion, and a command of 0.5.0 refuses --all.
const Version = 2

// Query names the objects to bring back. Without any, and without All, it asks what was deleted.
type Query struct {
	Version   int      `json:"version,omitempty"`
	Objects   []string `json:"objects,omitempty"` // each as KIND/NAME, in Namespace; only a command of 0.5.0 sends them
	Targets   []Target `json:"targets,omitempty"`
	Namespace string   `json:"namespace,omitempty"` // "": default, or without names all
	At        string   `json:"at,omitempty"`        // as for `quorate restore --at`
	Until     string   `json:"until,omitempty"`     // likewise; not with names
	Prefix    string   `json:"etcd_prefix,omitempty"`
	// All undoes every listed deletion, or those of Kinds. It takes routine ones only with Routine.
	All     bool     `json:"all,omitempty"`
	Kinds   []string `json:"kinds,omitempty"`
	Routine bool     `json:"routine,omitempty"`
	// Replace puts the old content into objects that were created again.
	Replace bool `json:"replace,omitempty"`
	// Rewind gives live objects their content at At instead. Without At, it asks for their versions.
	Rewind bool `json:"rewind,omitempty"`
	// AllowOldKey also writes values whose encryption key no live object has.
	AllowOldKey bool `json:"allow_old_key,omitempty"`
}

// Target is one object to bring back.
type Target struct {
	Object    string `json:"object"`              // KIND/NAME
	Namespace string `json:"namespace,omitempty"` // "": default
	At        string `json:"at,omitempty"`        // of a listed Deletion, to choose that one
}

// IsListing reports that the query only asks what was deleted.
func (q Query) IsListing() bool { return !q.All && len(q.targets()) == 0 }

// Check refuses fields that contradict each other.
func (q Query) Check() error {
	hasNames := len(q.targets()) > 0
	switch {
	case q.Rewind && (!hasNames || slices.ContainsFunc(q.Targets, func(t Target) bool { return t.At != "" })):
		return errors.New("want the names of objects, and the point after --at")
	case q.All && hasNames:
		return errors.New("--all takes kinds, such as deployments, but no names")
	case q.All && q.At == "":
		return errors.New("--all needs --at with the time of the mistake; `quorate undelete` lists the deletions with their times")
	case q.Until != "" && hasNames:
		return errors.New("--until is for --all and for the listing; to choose the deletion of a name, use --at")
	case q.Until != "" && q.At == "":
		return errors.New("--until needs --at")
	case q.Replace && q.IsListing():
		return errors.New("--replace needs the names of objects, or --all")
	}
	return nil
}

func (q Query) targets() []Target {
	all := slice.Map(q.Objects, func(object string) Target { return Target{Object: object, Namespace: q.Namespace} })
	return append(all, q.Targets...)
}

func (t Target) kind() string {
	kind, _, _ := strings.Cut(t.Object, "/")
	return kind
}

func (t Target) name() string { return t.Object[strings.Index(t.Object, "/")+1:] }

// point is the state that At names. If At is malformed, it is later than any deletion.
func (t Target) point() (p cluster.Point) {
	if _, err := fmt.Sscanf(t.At, "history=%d/%d@%d", &p.Epoch, &p.History, &p.Revision); err != nil {
		p.Epoch = math.MaxInt32
	}
	return p
}

// names returns the objects that the target may mean.
func (t Target) names(c Catalog) []Name {
	return slice.Map(c.resolve(t.kind()), func(path string) Name { return c.named(path, cmp.Or(t.Namespace, "default"), t.name()) })
}
