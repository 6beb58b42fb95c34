package kubedata

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// Helm keeps a record for each revision of a release. An uninstall marks the newest record, deletes
// the release's objects, and then deletes the records. With --keep-history it marks that record again.
const (
	recordPrefix = "sh.helm.release.v1."
	helmHook     = "helm.sh/hook"
	argoHook     = "argocd.argoproj.io/hook"
	uninstalling = "uninstalling"
	uninstalled  = "uninstalled"
	// uninstallLasts allows for one hook and one wait, each with Helm's default timeout.
	uninstallLasts = 10 * time.Minute
)

// releaseOf returns the release and the revision that an object is the record of. The revision is 0 for other objects.
func releaseOf(n Name) (release Name, revision int) {
	rest, is := strings.CutPrefix(n.Name, recordPrefix)
	name, number, numbered := strings.CutLast(rest, ".v")
	if !is || !numbered || n.Path != "secrets" && n.Path != "configmaps" {
		return Name{}, 0
	}
	revision, _ = strconv.Atoi(number)
	return Name{releases, n.Namespace, name}, revision
}

func isRecord(n Name) bool {
	_, revision := releaseOf(n)
	return revision > 0
}

func (h header) isUninstalled() bool {
	return h.ReleaseStatus == uninstalling || h.ReleaseStatus == uninstalled
}

// helmLog is what Helm did in the periods that were read.
type helmLog struct {
	changes map[Name][]recordChange // by release
	hooks   []hookRun
	marks   map[string]int64 // see Found.Marks
}

// recordChange is a put or a delete of a record.
type recordChange struct {
	record          Name
	at              cluster.Point
	version         int64  // etcd's: 1 for a new key, and 0 for a delete
	created         int64  // revision; 0 for a new key
	status          string // after a put
	opaque, putBack bool
}

// hookRun is the creation of a hook's object.
type hookRun struct {
	Name
	at       cluster.Point
	onDelete bool
}

func (ds *deletions) hearHelm(c keytable.Change, at func() cluster.Point) {
	mayBeHook := !c.PutBack && (bytes.Contains(c.Value, []byte(helmHook)) || bytes.Contains(c.Value, []byte(argoHook)))
	if !mayBeHook && !strings.Contains(c.Key, recordPrefix) {
		return
	}
	n, isObject := ds.parse(c.Key)
	h, previous := headerOf(c.Value), c.Previous()
	if release, revision := releaseOf(n); revision > 0 {
		change := recordChange{record: n, at: at(), created: previous.GetCreateRevision(), putBack: c.PutBack}
		if !c.Deleted {
			change.version, change.status, change.opaque = previous.GetVersion()+1, h.ReleaseStatus, h.Opaque
		}
		if ds.helm.changes == nil {
			ds.helm.changes = map[Name][]recordChange{}
		}
		ds.helm.changes[release] = append(ds.helm.changes[release], change)
	} else if isObject && previous == nil && h.Hook != "" {
		ds.helm.hooks = append(ds.helm.hooks, hookRun{n, at(), strings.Contains(h.Hook, "-delete")})
	}
}

// findUninstalls makes a deletion of each uninstall, and marks old history as routine. It starts
// afresh after each period, because an uninstall may span two.
func (ds *deletions) findUninstalls() {
	if len(ds.helm.changes) == 0 {
		return
	}
	// An encrypted object does not show its release, so it is kept under the nameless one of its namespace.
	members := map[Name][]*deletion{}
	for n, all := range ds.of {
		for _, d := range all {
			d.partOf = nil
			release := d.Release
			if d.Opaque && !isRecord(n) && n.Path != releases {
				release = Name{releases, n.Namespace, ""}
			}
			if release.Path != "" && !d.hasController() && ds.cause(d) == nil {
				members[release] = append(members[release], d)
			}
		}
	}
	ds.helm.marks = map[string]int64{}
	for _, release := range slices.SortedFunc(maps.Keys(ds.helm.changes), Name.compare) {
		r := releaseLog{ds, release, slices.Clone(ds.helm.changes[release]), slices.Concat(members[release], members[Name{releases, release.Namespace, ""}])}
		slices.SortStableFunc(r.changes, func(a, b recordChange) int { return comparePoints(a.at, b.at) })
		slices.SortFunc(r.members, compareDeletions)
		r.inferStatuses()
		delete(ds.of, release)
		for i := 0; i < len(r.changes); i++ {
			if c := r.changes[i]; c.status == uninstalling && !c.putBack {
				i += r.addUninstall(r.changes[i:]) - 1
			} else if d := r.deletionAt(c); d != nil && isPruning(r.changes[i:]) {
				d.routine = HelmHistory
			}
		}
	}
}

// releaseLog is what happened to one release, in order.
type releaseLog struct {
	*deletions
	release Name
	changes []recordChange
	members []*deletion
}

// deletionAt returns the deletion that a change has ended, or nil.
func (r releaseLog) deletionAt(c recordChange) *deletion {
	d, _ := cluster.First(r.of[c.record], func(d *deletion) bool { return comparePoints(d.ended, c.at) == 0 })
	return d
}

// isPruning reports whether the first change deletes a record to make way for a newer revision.
func isPruning(changes []recordChange) bool {
	_, deleted := releaseOf(changes[0].record)
	for _, next := range changes {
		if next.version > 0 {
			_, revision := releaseOf(next.record)
			isHelms := !next.putBack && next.at.Time.Sub(changes[0].at.Time) < cascadeLasts
			return isHelms && next.version == 1 && revision > deleted
		}
	}
	return false
}

// addUninstall adds the uninstall that begins with the first change, and counts its changes.
// Its first part is the marked record, even if that was not deleted.
func (r releaseLog) addUninstall(changes []recordChange) (count int) {
	mark, lastMark := changes[0], changes[0]
	u := &deletion{Name: r.release, header: header{Opaque: mark.opaque}, created: mark.created, began: mark.at}
	u.parts = []*deletion{{Name: mark.record, created: mark.created, began: mark.at}}
	for _, c := range changes {
		isEncryptedAgain := c.record == mark.record && c.isEncryptedUpdate() // as by a key rotation
		isMark := !c.putBack && (c.status == uninstalling || c.status == uninstalled) || isEncryptedAgain
		if !isMark && c.version > 0 || !inOneHistory(c.at, mark.at) {
			u.ended = cmp.Or(u.ended, c.at)
			break
		}
		switch d := r.deletionAt(c); {
		case isMark:
			lastMark = c
		case d != nil && c.record == mark.record:
			u.parts[0] = d
		case d != nil:
			u.parts = append(u.parts, d)
		}
		if c.status != uninstalling {
			u.ended = cmp.Or(u.ended, c.at)
		}
		count++
	}
	for _, d := range r.members {
		followsMark := slices.ContainsFunc(changes[:count], func(c recordChange) bool { return d.first().Time.Sub(c.at.Time).Abs() < cascadeLasts })
		if isBetween(d.first(), u.began, u.ended) && (!d.Opaque || followsMark) {
			u.parts = append(u.parts, d)
		}
	}
	for _, d := range u.parts {
		d.partOf = u
	}
	r.of[r.release] = append(r.of[r.release], u)
	r.helm.marks[r.key(mark.record)] = lastMark.at.Revision
	return count
}

// isBetween takes a zero end as no end.
func isBetween(p, start, end cluster.Point) bool {
	return comparePoints(start, p) < 0 && (isZero(end) || comparePoints(p, end) < 0)
}
