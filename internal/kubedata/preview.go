package kubedata

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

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
	// Cancelled says that an undelete has stopped the deletion.
	Cancelled bool `json:"cancelled,omitempty"`
	// Routine says why the deletion was probably no mistake.
	Routine Routine `json:"routine,omitempty"`
	// PartOf is the Helm release whose uninstall deleted the object. The release has an entry too.
	PartOf *Ref `json:"part_of,omitempty"`
}

// Action is what becomes of an object.
type Action string

// The first seven write.
const (
	Create  Action = "create"
	Cancel  Action = "cancel"  // its deletion, which is under way
	Protect Action = "protect" // a claim from the garbage collector, with its namespace as a second owner
	Adopt   Action = "adopt"   // it gets its old owners again
	Replace Action = "replace" // the content of the live object with its name
	Rewrite Action = "rewrite" // unchanged, because an earlier run left it without a revision of its own
	Wake    Action = "wake"    // unchanged, so that its controller replaces the deleted Pods
	Exists  Action = "exists"
	LeftOut Action = "left_out" // without a note: a controller makes it again
	Blocked Action = "blocked"  // it cannot come back
)

func (a Action) writes() bool { return a != Exists && a != LeftOut && a != Blocked }

// Object is one line of a preview.
type Object struct {
	Ref
	Action Action `json:"action"`
	Grants string `json:"grants,omitempty"` // the rights that it gives
	Note   string `json:"note,omitempty"`
	// Missing says that the object, or a claim's data, does not come back. Note says why.
	Missing bool `json:"missing,omitempty"`
	// Replaceable says that Query.Replace would bring its content back.
	Replaceable bool `json:"replaceable,omitempty"`
}

// ObjectVersion is one content that an object has had.
type ObjectVersion struct {
	Ref
	At      string    `json:"at"`                // as --at takes it
	Time    time.Time `json:"time,omitzero"`     // zero: before the log that was read
	Manager string    `json:"manager,omitempty"` // the field manager that made it, if that is known
}

// Preview is what was deleted, and what bringing it back would write. Only Diffs holds values, and none of a Secret.
type Preview struct {
	Version int    `json:"version,omitempty"` // of the agent
	Prefix  string `json:"etcd_prefix"`
	// From and To bound the part of the history that was searched.
	From      cluster.Point `json:"from"`
	To        cluster.Point `json:"to"`
	Deletions []Deletion    `json:"deletions"`
	Objects   []Object      `json:"objects"` // those to write come first, in their order
	// Versions answers a rewind without a point. Those of one object follow each other, the oldest first.
	Versions []ObjectVersion `json:"versions,omitempty"`
	// Diffs has the unified diff of each readable object that a rewind changes.
	Diffs []string `json:"diffs,omitempty"`
	// Reserves names the ports and addresses that are marked as taken in the API server's records.
	Reserves []string `json:"reserves,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	// UnderWay says that a deletion goes on until the writes stop it.
	UnderWay bool `json:"under_way,omitempty"`
	// AtRisk names the volumes whose data that deletion may take first.
	AtRisk []string `json:"volumes_at_risk,omitempty"`
	// Refused is why nothing can be written.
	Refused string `json:"refused,omitempty"`
}

// Writes counts the objects to write.
func (p Preview) Writes() int {
	return len(slice.Where(p.Objects, func(o Object) bool { return o.Action.writes() }))
}

// Missing returns the objects that would not be back after the writes.
func (p Preview) Missing() []Object {
	return slices.DeleteFunc(slices.Clone(p.Objects), func(o Object) bool { return !o.Missing })
}

// Result is what was written.
type Result struct {
	Created   int `json:"created"`
	Cancelled int `json:"cancelled,omitempty"`
	Replaced  int `json:"replaced,omitempty"`
	Adopted   int `json:"adopted,omitempty"`
	Rewritten int `json:"rewritten,omitempty"`
	// Conflicts were not written: meanwhile someone else took the name, the owner's name or the port.
	Conflicts []Ref `json:"conflicts,omitempty"`
	// Vanished were written, and then deleted again at once.
	Vanished []Ref `json:"vanished,omitempty"`
	// Missing are the other objects that are not back, including those that the preview named.
	Missing []Object `json:"missing,omitempty"`
}
