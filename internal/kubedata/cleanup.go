package kubedata

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// The log does not say who deleted an object. Two kinds of deletion therefore show no cause: what
// an operator deletes while its finalizer holds a resource, and an encrypted dependent. DESIGN.md
// gives the signs by which they are told from a deletion that only happened at the same time.

// suspect is a deletion that no owner, namespace or release explains.
type suspect struct {
	*deletion
	// namesake may have taken it, and has the longest name among those after which it is named. It may be nil.
	namesake *deletion
}

func (f *finder) suspects(roots []root) (all []suspect) {
	var unexplained, takers []*deletion
	for _, d := range slices.SortedFunc(slices.Values(slices.Concat(slices.Collect(maps.Values(f.of))...)), compareDeletions) {
		if d.cleansUp() || isCustom(d.Path) {
			takers = append(takers, d)
		}
		isByKubernetes := d.routine != "" || d.Path == volumes || f.isPruned(d) || f.cause(d) != nil
		isByHelm := d.partOf != nil && !d.Opaque || d.Path == releases || isRecord(d.Name)
		if !isByKubernetes && !isByHelm && !d.putBack {
			unexplained = append(unexplained, d)
		}
	}
	isRoot := map[*deletion]bool{}
	for _, r := range roots {
		isRoot[r.deletion] = true
	}
	for _, d := range unexplained {
		s := suspect{deletion: d}
		for _, t := range takers {
			isLonger := s.namesake == nil || len(t.Name.Name) > len(s.namesake.Name.Name)
			if isLonger && t.Namespace == d.Namespace && (t == d || t.mayHaveTaken(d)) && d.isNamedAfter(t) {
				s.namesake = t
			}
		}
		if s.namesake != nil || !isRoot[d] {
			all = append(all, s)
		}
	}
	return all
}

// cleansUp reports that a controller outside Kubernetes' own collectors has held the object.
func (d *deletion) cleansUp() bool { return !isZero(d.began) && foreignFinalizers(d.header) != "" }

// mayHaveTaken goes only by the time of the other deletion.
func (d *deletion) mayHaveTaken(other *deletion) bool {
	if comparePoints(other.first(), d.first()) <= 0 {
		return false
	}
	if other.Opaque && other.first().Time.Sub(d.last()) < cascadeLasts {
		return true
	}
	return isBetween(other.first(), d.began, d.ended) && d.cleansUp()
}

// isNamedAfter finds the other's name in this object's name, labels or annotations.
func (d *deletion) isNamedAfter(other *deletion) bool {
	name := other.Name.Name
	has := func(text string) bool {
		rest, begins := strings.CutPrefix(text, name)
		return begins && (rest == "" || strings.ContainsAny(rest[:1], "-.:/")) || strings.HasSuffix(text, "-"+name)
	}
	return has(d.Name.Name) || slices.ContainsFunc(d.tags, has)
}

// cleanupOf returns what went with a candidate, although the log does not show that it was its
// dependent. Those in taken show at least two signs. The doubtful ones are only named.
func (c *cascade) cleanupOf(o *candidate) (taken []Name, doubtful []candidate) {
	later := c.after(o.Name, c.root.state)
	if len(later) == 0 || o.Action != Create || o.Path == namespaces || o.Opaque {
		return nil, nil
	}
	t, isOperated := later[0], isCustom(o.Path)
	if !t.cleansUp() && !isOperated && o.Name != c.root.Name {
		return nil, nil
	}
	var text []byte // of the candidate, as JSON
	mentions := func(name string) bool {
		if text == nil {
			all, _ := fields(c.value(o.Name)) // an unknown kind mentions nothing
			text, _ = json.Marshal(all)
		}
		return bytes.Contains(text, []byte(strconv.Quote(name)))
	}
	for _, s := range c.suspects {
		belongsToAnother := s.namesake != nil && s.namesake != t && (s.namesake != s.deletion || s.Path == t.Path)
		if belongsToAnother || !t.mayHaveTaken(s.deletion) || !c.existed(s.Name) || slices.Contains(o.containers(), s.Name) {
			continue
		}
		isBeside := s.Namespace == o.Namespace || o.Namespace == "" && s.Opaque
		isInReach := isBeside || s.Namespace == "" || o.Namespace == "" || mentions(s.Namespace)
		byName := count(s.isNamedAfter(t), mentions(s.Name.Name))
		if !isInReach || !isBeside && byName == 0 {
			continue
		}
		// Its operator would replace these, with an empty volume or a new password.
		if isOperated && !t.leftItsObject() && (s.Path == claims || s.Path == "secrets") {
			o.Needs = append(o.Needs, s.Name)
		}
		if byName+count(c.hasTheSameWriter(t, s.deletion)) >= 2 {
			taken = append(taken, s.Name)
			continue
		}
		why := "it was deleted while " + c.ref(o.Name).Short() + " was terminating"
		if s.Opaque {
			why = "it was deleted right after " + c.ref(o.Name).Short() + ", but its owners are encrypted"
		}
		isLikely := t.cleansUp() || byName > 0 || rankOf(o) >= rankWorkload
		doubtful = append(doubtful, candidate{Name: s.Name, Optional: true, outcome: outcome{Action: LeftOut, Note: why + "; to bring it back, name it too", Missing: isLikely}})
	}
	return taken, doubtful
}

// shrinking is an update that made an encrypted object shorter, as the loss of an owner does.
type shrinking struct {
	Name
	at cluster.Point
}

func (ds *deletions) hearEncrypted(c keytable.Change, at func() cluster.Point) {
	if !isEncrypted(c.Value) || c.PutBack {
		return
	}
	if n, _ := ds.parse(c.Key); isPlainData(n) && !isRecord(n) && len(c.Previous().GetValue()) > len(c.Value) {
		ds.shrunk = append(ds.shrunk, shrinking{n, at()})
	}
}

// encryptedOrphans names the objects that may have lost the root as their owner. quorate cannot edit them.
func (c *cascade) encryptedOrphans() (all []candidate) {
	for _, s := range c.shrunk {
		isDuring := comparePoints(s.at, c.root.first()) > 0 && s.at.Time.Sub(c.root.last()) < settle
		if isDuring && s.Namespace == c.root.Namespace && c.existed(s.Name) {
			note := fmt.Sprintf("it is encrypted, and seems to have lost its owner %s; to get that back, with its content of that time, run `quorate rewind %s --at %s`",
				c.ref(c.root.Name).Short(), c.ref(s.Name), c.root.state.At())
			all = append(all, candidate{Name: s.Name, header: c.header(s.Name), outcome: outcome{Action: Exists, Note: note, Missing: true}, Outlived: true, Created: c.get(s.Name).GetCreateRevision()})
		}
	}
	return all
}

// encryptedBeside returns the encrypted objects in the namespaces of the deleted workloads and
// resources, if the log shows that they still exist.
func (c *cascade) encryptedBeside(taken []candidate) (all []candidate) {
	for _, o := range taken {
		mayOwnThem := o.Action == Create && !o.Opaque && rankOf(&o) >= rankWorkload && o.Namespace != "" && c.root.Path != namespaces
		if !mayOwnThem || c.watched[o.Namespace] || comparePoints(c.found.To, c.search.Now) < 0 {
			continue
		}
		c.watched[o.Namespace] = true
		for _, path := range plainDataPaths {
			for kv, err := range c.index.keys.Keys(keytable.Prefix(c.key(Name{path, o.Namespace, ""}))) {
				n, _ := c.parse(string(kv.GetKey()))
				if c.err = cmp.Or(c.err, err); isEncrypted(kv.GetValue()) && !isRecord(n) && len(c.after(n, c.root.state)) == 0 {
					all = append(all, candidate{Name: n, header: c.header(n), outcome: outcome{Action: Create}, Watched: true, State: c.root.state, Created: kv.CreateRevision})
				}
			}
		}
	}
	return all
}

func count(signs ...bool) int {
	return len(slices.DeleteFunc(signs, func(is bool) bool { return !is }))
}

// hasTheSameWriter reports that the field manager of t's finalizers or status has also written the
// other object. An encrypted one hides that, so it counts if it went too promptly for a person.
func (c *cascade) hasTheSameWriter(t, other *deletion) bool {
	if other.Opaque {
		return other.first().Time.Sub(t.last()) < settle
	}
	resource, _ := metadataOf(c.value(t.Name)) // an unreadable one has no managers
	object, _ := metadataOf(c.value(other.Name))
	return slices.ContainsFunc(resource.ManagedFields, func(m metav1.ManagedFieldsEntry) bool {
		isOperator := m.Subresource == "status" || strings.Contains(m.FieldsV1.String(), `"f:finalizers"`)
		return isOperator && slices.ContainsFunc(object.ManagedFields, func(own metav1.ManagedFieldsEntry) bool { return own.Manager == m.Manager })
	})
}
