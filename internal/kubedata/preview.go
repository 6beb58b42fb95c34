package kubedata

import (
	"cmp"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config/human"
)

// Query names the objects to bring back. Without any, it asks what was deleted.
type Query struct {
	Objects   []string `json:"objects,omitempty"`   // each as KIND/NAME
	Namespace string   `json:"namespace,omitempty"` // "": default, or in a listing all
	At        string   `json:"at,omitempty"`        // as for `quorate restore --at`
	Prefix    string   `json:"etcd_prefix,omitempty"`
}

// names returns the objects that one KIND/NAME may mean.
func (q Query) names(c Catalog, object string) (all []Name) {
	kind, name, _ := strings.Cut(object, "/")
	for _, path := range c.resolve(kind) {
		all = append(all, c.named(path, cmp.Or(q.Namespace, "default"), name))
	}
	return all
}

// Ref names one object.
type Ref struct {
	Key       string `json:"key"`
	Kind      string `json:"kind"`
	Group     string `json:"group,omitempty"` // of a custom resource
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
}

// Short is the object as KIND/NAME.
func (r Ref) Short() string {
	return human.Escaped(strings.TrimSuffix(strings.ToLower(r.Kind)+"."+r.Group, ".") + "/" + r.Name)
}

// String is the object as `quorate undelete` and kubectl take it.
func (r Ref) String() string {
	if r.Namespace == "" {
		return r.Short()
	}
	return r.Short() + " -n " + human.Escaped(r.Namespace)
}

// Deletion is the deletion of one object, with its cascade.
type Deletion struct {
	Ref
	Began cluster.Point `json:"began"`
	// At is the state from which the objects come back, as --at takes it.
	At string `json:"at"`
	// Took counts the other objects in the cascade, without those that controllers make again.
	Took     int  `json:"took"`
	UnderWay bool `json:"under_way,omitempty"`
	Exists   bool `json:"exists,omitempty"` // an object of that name exists now
}

// Action is what becomes of an object.
type Action string

// Only Create writes.
const (
	Create  Action = "create"
	Exists  Action = "exists"
	LeftOut Action = "left_out" // without a note: a controller makes it again
	Blocked Action = "blocked"  // it cannot come back
)

// Object is one line of a preview.
type Object struct {
	Ref
	Action Action `json:"action"`
	Grants string `json:"grants,omitempty"` // the rights that it gives
	Note   string `json:"note,omitempty"`
}

// Preview is what was deleted, and what bringing it back would write. It holds no values.
type Preview struct {
	Prefix string `json:"etcd_prefix"`
	// From and To bound the part of the history that was searched.
	From      cluster.Point `json:"from"`
	To        cluster.Point `json:"to"`
	Deletions []Deletion    `json:"deletions"`
	Objects   []Object      `json:"objects"` // those to create come first, in their order
	// Reserves names the ports and addresses that are marked as taken in the API server's records.
	Reserves []string `json:"reserves,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	// Refused is why nothing can be written.
	Refused string `json:"refused,omitempty"`
}

// Creates counts the objects to write.
func (p Preview) Creates() (n int) {
	for _, o := range p.Objects {
		if o.Action == Create {
			n++
		}
	}
	return n
}

// Result is what was written.
type Result struct {
	Created int `json:"created"`
	// Conflicts were not written: meanwhile someone else took the name, the owner's name or the port.
	Conflicts []Ref `json:"conflicts,omitempty"`
	// Vanished were written, and then deleted again at once.
	Vanished []Ref `json:"vanished,omitempty"`
}
