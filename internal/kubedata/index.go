package kubedata

import (
	"bytes"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/slice"
)

// index leads from an object to those that its deletion may take. It is built once for all roots,
// and follows its table through the log. It may list too much, but never too little.
type index struct {
	keys       *keytable.Table
	contents   map[Name]map[Name]bool   // see takenBy
	dependents map[string]map[Name]bool // by the owner's name alone
}

// newIndex reads the objects that the roots could reach. An owner in a namespace has dependents only there.
func (f *finder) newIndex(keys *keytable.Table, roots []root) (*index, error) {
	x := &index{keys, map[Name]map[Name]bool{}, map[string]map[Name]bool{}}
	scopes := map[string]bool{} // "": the whole cluster
	isRoot := map[Name]bool{}
	for _, r := range roots {
		isRoot[r.Name] = true
		if r.Path == namespaces {
			scopes[r.Name.Name] = true
		} else {
			scopes[r.Namespace] = true
		}
	}
	inReach := func(key string) (Name, bool) {
		n, isObject := f.parse(key)
		return n, isObject && (scopes[""] || scopes[n.Namespace] || len(f.of[n]) > 0)
	}
	add := func(n Name, value []byte) {
		if _, known := f.Kinds[n.Path]; !known { // an owner may be of this kind
			f.read(n, value)
		}
		for _, container := range takenBy(n) {
			if isRoot[container] || len(f.of[container]) > 0 || n.Path == endpoints {
				link(x.contents, container, n)
			}
		}
		owners := quickOwners(value)
		for _, d := range f.of[n] {
			owners = append(owners, d.Owners...)
		}
		for _, owner := range owners {
			link(x.dependents, owner.Name, n)
		}
	}
	keys.OnChange = func(c keytable.Change) {
		if n, is := inReach(c.Key); is && !c.Deleted {
			add(n, c.Value)
		}
	}
	for key := range keys.Sizes(keytable.Range{}) {
		if n, is := inReach(key); is {
			kv, err := x.get(key)
			if err != nil {
				return nil, err
			}
			add(n, kv.Value)
		}
	}
	return x, nil
}

func link[K comparable](sets map[K]map[Name]bool, key K, n Name) {
	if sets[key] == nil {
		sets[key] = map[Name]bool{}
	}
	sets[key][n] = true
}

func (x *index) get(key string) (*mvccpb.KeyValue, error) {
	for kv, err := range x.keys.Keys(keytable.Key(key)) {
		return kv, err
	}
	return nil, nil
}

// below returns the objects that may go with n, in order.
func (x *index) below(n Name) []Name {
	inReach := func(dependent Name) bool { return n.Namespace == "" || n.Namespace == dependent.Namespace }
	all := slices.AppendSeq(slice.Where(slices.Collect(maps.Keys(x.dependents[n.Name])), inReach), maps.Keys(x.contents[n]))
	slices.SortFunc(all, Name.compare)
	return slices.Compact(all)
}

// quickOwners returns at least an object's owners, perhaps with only their names. It seldom decodes JSON.
func quickOwners(value []byte) (all []metav1.OwnerReference) {
	if bytes.Contains(value, []byte(tokenAccount)) || bytes.HasPrefix(value, []byte(cborMagic)) {
		return headerOf(value).Owners
	}
	if message, is := bytes.CutPrefix(value, []byte(protobufMagic)); is {
		if field(message, envelopeRaw, objectMetadata, metaOwnerReferences) == nil {
			return nil
		}
		return headerOf(value).Owners
	}
	for _, rest := range bytes.Split(value, []byte(`"ownerReferences":`))[1:] {
		list, _, _ := bytes.Cut(rest, []byte("]"))
		// A name may have an escape or a bracket, and only the API server's JSON is free of spaces.
		if bytes.ContainsAny(list, `\ `) || bytes.Count(list, []byte(`"`))%2 != 0 {
			return headerOf(value).Owners
		}
		for _, after := range bytes.Split(list, []byte(`"name":"`))[1:] {
			name, _, _ := bytes.Cut(after, []byte(`"`))
			all = append(all, metav1.OwnerReference{Name: string(name)})
		}
	}
	return all
}
