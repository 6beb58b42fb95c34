package restore

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

const lastRevision = 64 // of a storefixture

// object is a Kubernetes object in a model.
type object struct {
	kind, namespace, name string
	owner                 *object
	terminating, gone     bool
	// cause is the object that a user deleted, and began the revision at which they did.
	cause *object
	began int64
}

func (o *object) String() string {
	return strings.TrimSuffix(strings.ToLower(o.kind)+"/"+o.name+" -n "+o.namespace, " -n ")
}

// model is a cluster whose users and controllers make one write at a time.
type model struct {
	prefix   string
	objects  []*object
	requests map[int64]*pb.InternalRaftRequest
	revision int64
}

func (m *model) write(o *object) {
	m.revision++
	key := []byte(path.Join(m.prefix, strings.Replace(strings.ToLower(o.kind), "node", "minion", 1)+"s", o.namespace, o.name))
	meta := map[string]any{"name": o.name, "uid": o.name}
	if o.owner != nil {
		meta["ownerReferences"] = []any{map[string]any{"apiVersion": "v1", "kind": o.owner.kind, "name": o.owner.name, "uid": o.owner.name, "controller": true}}
	}
	if o.terminating {
		meta["deletionTimestamp"] = storefixture.Moment(o.began)
	}
	value, _ := json.Marshal(map[string]any{"apiVersion": "v1", "kind": o.kind, "metadata": meta})
	m.requests[m.revision] = &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: key, Value: value}}
	if o.gone {
		m.requests[m.revision] = &pb.InternalRaftRequest{DeleteRange: &pb.DeleteRangeRequest{Key: key}}
	}
}

func (m *model) create(kind, namespace string, owner *object) *object {
	o := &object{kind: kind, namespace: namespace, name: fmt.Sprintf("o%02d", len(m.objects)), owner: owner}
	m.objects = append(m.objects, o)
	m.write(o)
	return o
}

// takenBy returns the object whose deletion takes o, or nil.
func (m *model) takenBy(o *object) *object {
	if i := slices.IndexFunc(m.objects, func(n *object) bool { return n.name == o.namespace && n.terminating }); i >= 0 {
		return m.objects[i]
	}
	if o.owner != nil && (o.owner.gone || o.owner.terminating) {
		return o.owner
	}
	return nil
}

func (m *model) step(random *rand.Rand) {
	o := m.objects[1+random.IntN(len(m.objects)-1)]
	hasContents := slices.ContainsFunc(m.objects, func(c *object) bool { return c.namespace == o.name && !c.gone })
	switch by := m.takenBy(o); {
	case o.gone || o.kind == "Node":
		if random.IntN(4) == 0 {
			m.create("Node", "", nil)
		}
	case o.terminating: // a controller updates it, or removes its finalizer
		o.gone = !hasContents && random.IntN(3) == 0
		m.write(o)
	case by != nil || random.IntN(3) == 0:
		if o.cause, o.began = o, m.revision+1; by != nil {
			o.cause = by.cause
		}
		o.terminating = o.kind == "Namespace" || random.IntN(2) == 0
		o.gone = !o.terminating
		m.write(o)
	}
}

// expectation is what the preview of one revision must say.
type expectation struct {
	causes map[string]int64 // of what is being deleted, with the revision before each
	nodes  []string
}

func (m *model) expect() expectation {
	e := expectation{causes: map[string]int64{}}
	for _, o := range m.objects {
		if o.kind == "Node" {
			e.nodes = append(e.nodes, o.name)
		}
		if o.gone || o.kind == "Pod" { // a controller replaces it
			continue
		}
		if o.terminating {
			e.causes[o.cause.String()] = o.cause.began - 1
		}
		if o.owner != nil && o.owner.gone {
			e.causes[o.owner.cause.String()] = o.owner.cause.began - 1
		}
	}
	return e
}

// preview returns the warnings of a dry run.
func preview(t *testing.T, store, at string) string { return warningsOf(t, store, at, "") }

// warningsOf restores to a directory. Without one it is a dry run.
func warningsOf(t *testing.T, store, at, to string) string {
	t.Helper()
	var warnings strings.Builder
	job := Job{Stored: config.Stored{Place: config.Place{Store: "file://" + store, Cluster: "test"}}, Etcd: "built-in", InitialCluster: "a=http://localhost:2380",
		At: &at, To: to, DryRun: to == "", Bump: DefaultBump}
	must(t, job.Run(t.Context(), Output{Warnings: &warnings, Planned: func(Rehearsal) error { return nil }, Built: func(Result) error { return nil }}))
	return warnings.String()
}

// TestPreviewOfKubernetes: at any revision of a generated history, the preview names exactly the deletions
// that are under way, each with the revision before a user began it, and exactly the nodes that join later.
func TestPreviewOfKubernetes(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			m := &model{prefix: []string{"/registry", "/other"}[seed%2], requests: map[int64]*pb.InternalRaftRequest{}, revision: 1}
			m.create("Namespace", "", nil) // stays
			m.create("Node", "", nil)
			for range 2 {
				namespace := m.create("Namespace", "", nil).name
				top := m.create("ConfigMap", namespace, nil)
				middle := m.create("Secret", namespace, top)
				m.create("PersistentVolumeClaim", namespace, middle)
				m.create("Pod", namespace, middle)
				m.create("ConfigMap", namespace, nil)
			}
			wanted := map[int64]expectation{}
			for m.revision < lastRevision {
				m.step(random)
				wanted[m.revision] = m.expect()
			}
			store := storefixture.WriteRequests(t, m.requests)
			for revision := int64(15 + seed%3); revision <= lastRevision; revision += 3 {
				said, want := preview(t, store, fmt.Sprint(revision)), wanted[revision]
				if revision%5 == 0 {
					warnings := regexp.MustCompile(`WARNING.*`)
					if real := warningsOf(t, store, fmt.Sprint(revision), t.TempDir()); !slices.Equal(warnings.FindAllString(real, -1), warnings.FindAllString(said, -1)) {
						t.Errorf("at %d the restore says:\n%s\nbut its preview:\n%s", revision, real, said)
					}
				}
				causes := map[string]int64{}
				for _, named := range regexp.MustCompile(`--at history=1/0@(\d+), just before the deletion of (.*)`).FindAllStringSubmatch(said, -1) {
					var before int64
					_, _ = fmt.Sscan(named[1], &before)
					causes[named[2]] = before
				}
				if !maps.Equal(causes, want.causes) || strings.Count(said, "terminating") != len(causes) || strings.Contains(said, "terminating in this state: pod/") {
					t.Errorf("at %d: want the deletions %v:\n%s", revision, want.causes, said)
				}
				later := wanted[lastRevision].nodes[len(want.nodes):]
				if named := regexp.MustCompile(`o\d\d`).FindAllString(regexp.MustCompile(`.*kubelet.*`).FindString(said), -1); !slices.Equal(named, later) {
					t.Errorf("at %d: want the nodes %v:\n%s", revision, later, said)
				}
			}
		})
	}
}

// TestPreviewOfOtherData: without Kubernetes no state is read, which would fail for want of a temporary directory.
// With Kubernetes that failure is a warning.
func TestPreviewOfOtherData(t *testing.T) {
	other, _ := storefixture.Write(t, version.Version, true, nil)
	m := &model{prefix: "/registry", requests: map[int64]*pb.InternalRaftRequest{}, revision: 1}
	m.create("Namespace", "", nil)
	kubernetes := storefixture.WriteRequests(t, m.requests)
	t.Setenv("TMPDIR", path.Join(t.TempDir(), "missing"))
	if said := preview(t, other, "40"); said != "" {
		t.Error(said)
	}
	if said := preview(t, kubernetes, "40"); !strings.Contains(said, "could not check") {
		t.Errorf("no warning: %q", said)
	}
}

// TestRestoreOfKubernetesReplaysOnce: the warnings come from the restored database. A second download and
// replay would fail for want of a temporary directory.
func TestRestoreOfKubernetesReplaysOnce(t *testing.T) {
	m := &model{prefix: "/registry", requests: map[int64]*pb.InternalRaftRequest{}, revision: 1}
	m.create("Namespace", "", nil)
	store, to := storefixture.WriteRequests(t, m.requests), t.TempDir()
	t.Setenv("TMPDIR", path.Join(t.TempDir(), "missing"))
	if said := warningsOf(t, store, "40", to); strings.Contains(said, "could not check for terminating objects") {
		t.Error(said)
	}
}
