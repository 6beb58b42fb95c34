package kubedata

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

// This file says what Kubernetes will do with a state to which its whole etcd is restored.

const (
	// searchAround is how far from a deletion's time the log is read for its beginning and its cause.
	searchAround = 10 * time.Minute
	// deletionsShown and namesShown bound the warnings, and the objects in each.
	deletionsShown, namesShown = 10, 3
)

// Recognizes reports that a sample of a database or a log has values of an API server.
func Recognizes(sample []byte) bool {
	return slices.ContainsFunc([]string{protobufMagic, "k8s:enc:", `"apiVersion":`}, func(mark string) bool { return bytes.Contains(sample, []byte(mark)) })
}

// prefixIn returns the default prefix if that has namespaces, or else the first one that has.
func prefixIn(keys *keytable.Table) string {
	for _, in := range []string{defaultPrefix + namespaces + "/", "/"} {
		for key := range keys.Sizes(keytable.Prefix(in)) {
			if prefix, is := strings.CutSuffix(path.Dir(key), "/"+namespaces); is {
				return prefix + "/"
			}
		}
	}
	return defaultPrefix
}

// Nodes returns the names of the nodes in a state, escaped for a terminal.
func Nodes(keys *keytable.Table) (names []string) {
	for key := range keys.Sizes(keytable.Prefix(prefixIn(keys) + "minions/")) {
		names = append(names, human.Escaped(path.Base(key)))
	}
	return names
}

// UnderWay is the deletions that Kubernetes will finish if it starts on a state.
type UnderWay struct {
	deletions // up to that state, as far as the log was read
	at        cluster.Point
	doomed    []doomed
}

// doomed is an object with what the state shows of the deletion that takes it: its own if it is
// terminating, or that of its owner, which is gone.
type doomed struct {
	Name
	by *deletion
}

// ReadUnderWay reads a state. It leaves out what controllers make again, such as their Pods.
func ReadUnderWay(at cluster.Point, keys *keytable.Table) (*UnderWay, error) {
	u := &UnderWay{deletions: deletions{Catalog: newCatalog(prefixIn(keys)), of: map[Name][]*deletion{}, replacedPods: map[types.UID]bool{}}, at: at}
	headers := map[Name]header{}
	err := keys.Scan(func(key string, value []byte) {
		n, isObject := u.parse(key)
		if isObject && (isTerminating(value) || len(quickOwners(value)) > 0 || u.learnsFrom(n)) {
			if h := u.read(n, value); !isMadeAgain(n, h) {
				headers[n] = h
			}
		}
	})
	owners := map[Name]header{}
	isThere := func(owner Name, ref metav1.OwnerReference) bool {
		if _, isRead := owners[owner]; !isRead {
			for kv, unread := range keys.Keys(keytable.Key(u.key(owner))) {
				owners[owner], err = headerOf(kv.GetValue()), cmp.Or(err, unread)
			}
		}
		return owners[owner].is(ref)
	}
	for _, n := range slices.SortedFunc(maps.Keys(headers), Name.compare) {
		h := headers[n]
		if h.Terminating != nil {
			u.doomed = append(u.doomed, doomed{n, &deletion{Name: n, header: h}})
		}
		var gone []doomed
		for _, ref := range h.Owners {
			if owner := u.owner(n, ref); owner.Path != "" && !isThere(owner, ref) {
				gone = append(gone, doomed{n, &deletion{Name: owner, header: header{UID: ref.UID}}})
			}
		}
		if len(gone) == len(h.Owners) {
			u.doomed = append(u.doomed, gone...)
		}
	}
	return u, err
}

// root returns the deletion that led to d. That is d itself if the log does not show it.
func (u *UnderWay) root(d *deletion) *deletion {
	for _, logged := range slices.Backward(u.of[d.Name]) {
		if logged.UID == d.UID && !logged.cancelled {
			chain := u.chain(logged)
			return chain[len(chain)-1]
		}
	}
	return d
}

// timeOf returns about when a deletion began. A Pod's timestamp is the end of its grace period.
func (u *UnderWay) timeOf(d *deletion) time.Time {
	if isZero(d.began) && d.Terminating != nil && d.Terminating.Time.Before(u.at.Time) {
		return d.Terminating.Time
	}
	return cmp.Or(d.first(), u.at).Time
}

// ReadLog reads the periods around the beginning of each deletion, so an old one costs no more than a new one.
func (u *UnderWay) ReadLog(ctx context.Context, h History) error {
	hear := func(c keytable.Change, at func() cluster.Point) {
		if c.Revision <= u.at.Revision {
			u.hear(c, at)
		}
	}
	for period, end := 0, u.at.Time; ; period++ {
		times := slice.Pick(u.doomed, func(o doomed) (time.Time, bool) {
			root := u.root(o.by)
			mayBeEarlier := isZero(root.began) || len(root.Owners) > 0
			return u.timeOf(root), mayBeEarlier && u.timeOf(root).Before(end.Add(searchAround))
		})
		if len(times) == 0 {
			return nil
		}
		start, err := h.Start(ctx, period)
		if err == nil && comparePoints(start, u.at) >= 0 {
			continue
		}
		if err != nil || !inOneHistory(start, u.at) {
			return err
		}
		if end = start.Time; slices.MaxFunc(times, time.Time.Compare).Add(searchAround).After(start.Time) {
			if _, _, err := h.Read(ctx, period, u.at.Time.Add(cascadeLasts), hear); err != nil {
				return err
			}
		}
	}
}

// Warnings has a sentence for each deletion, with the state before it. Those that may delete volumes come first, and Pods last.
func (u *UnderWay) Warnings() (all []string) {
	var roots []*deletion
	taken := map[*deletion][]Name{}
	for _, o := range u.doomed {
		root := u.root(o.by)
		isUnexplainedOrphan := root == o.by && root.Terminating == nil // the garbage collector has left it alone
		if isUnexplainedOrphan || root.routine != "" || u.isPruned(root) {
			continue
		}
		if taken[root] == nil {
			roots = append(roots, root)
		}
		if o.Name == root.Name {
			taken[root] = slices.Insert(taken[root], 0, o.Name)
		} else if !slices.Contains(taken[root], o.Name) {
			taken[root] = append(taken[root], o.Name)
		}
	}
	slices.SortStableFunc(roots, func(a, b *deletion) int { return urgency(b.Name) - urgency(a.Name) })
	for _, root := range roots {
		names := slice.Map(taken[root], func(n Name) string { return u.ref(n).String() })
		advice := fmt.Sprintf("--at %s, just before the deletion of %s", root.before().At(), u.ref(root.Name))
		if isZero(root.began) {
			advice = fmt.Sprintf("a time well before %s; the stored log does not show when the deletion began", u.timeOf(root).UTC().Format(time.RFC3339))
		}
		all = append(all, fmt.Sprintf("terminating in this state: %s. Kubernetes will finish the deletion; to avoid that, restore %s",
			strings.Join(atMost(names, namesShown, "more object"), ", "), advice))
	}
	return atMost(all, deletionsShown, "more unfinished deletion")
}

func urgency(n Name) int {
	switch {
	case n.isContainer():
		return 3
	case holdsData(n):
		return 2
	case n.Path == "pods":
		return 0
	}
	return 1
}

// atMost replaces the end of a long list by its count.
func atMost(all []string, most int, rest string) []string {
	if len(all) <= most {
		return all
	}
	return append(all[:most], "and "+english.Plural(len(all)-most, rest, ""))
}
