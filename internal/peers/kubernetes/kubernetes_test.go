package kubernetes

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/testutil/kubeapi"
	"github.com/quorate/quorate/internal/testutil/peerstest"
)

const (
	core    = "/api/v1/namespaces/ns/"
	setPath = "/apis/apps/v1/namespaces/ns/statefulsets/q"
)

func set(replicas int, more string) string {
	return fmt.Sprintf(`{"metadata": {"name": "q", "resourceVersion": "%d"}, "status": {"updateRevision": "new"}, "spec": {"replicas": %[1]d, "serviceName": "svc",
		"podManagementPolicy": "Parallel", "volumeClaimTemplates": [{"metadata": {"name": "data"}}]%s}}`, replicas, more)
}

// start has two replicas, of which only q-0 has a pod. q-2 still has one, and q-3 only a claim.
func start(t *testing.T) (*kubeapi.Server, *Source) {
	api := kubeapi.Start(t)
	api.Set(setPath, set(2, ""))
	api.Set("/api/v1/nodes/n", `{"metadata": {"labels": {"topology.kubernetes.io/zone": "z"}}}`)
	for name, revision := range map[string]string{"q-0": "old", "q-2": "new", "q-other-0": "new"} {
		api.Set(core+"pods/"+name, fmt.Sprintf(`{"metadata": {"name": %q, "labels": {"controller-revision-hash": %q}},
			"spec": {"nodeName": "n", "terminationGracePeriodSeconds": 90}}`, name, revision))
	}
	for _, name := range []string{"data-q-0", "data-q-2", "data-q-3", "data-q-other-4"} {
		api.Set(core+"persistentvolumeclaims/"+name, fmt.Sprintf(`{"metadata": {"name": %q}}`, name))
	}
	s, err := Open("kubernetes://ns/q?domain=k8s", entry.Ports{Client: 1, Peer: 2, Agent: 3})
	if err != nil {
		t.Fatal(err)
	}
	s.client = kube.At(api.URL, "")
	return api, s
}

func TestView(t *testing.T) {
	api, s := start(t)
	peer := func(name string, state cluster.PeerState, hasPod bool) cluster.Peer {
		p := cluster.Peer{ID: name, Name: name, Host: name + ".svc.ns.svc.k8s", State: state, ClientPort: 1, PeerPort: 2, AgentPort: 3}
		if hasPod {
			p.Zone, p.Grace, p.Outdated = "z", 90*time.Second, name == "q-0"
		}
		return p
	}
	peerstest.Run(t, peerstest.Leaf{Source: s,
		Want: cluster.View{Authoritative: true, Size: 2, Left: []cluster.Peer{peer("q-3", cluster.Running, false)},
			Peers: []cluster.Peer{peer("q-0", cluster.Running, true), peer("q-1", cluster.Pending, false), peer("q-2", cluster.Terminating, true)},
			Hint:  "scaled away with a kept volume: q-3; raise replicas again if one is a missing member"},
		Break: func() {
			api.Fail(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
		},
		Mend: func() { api.Fail(nil) }})
}

func TestStatefulSets(t *testing.T) {
	for object, want := range map[string]string{
		"":         "not found stops=true",
		set(0, ""): "scaled to 0 stops=true",
		strings.Replace(set(2, ""), `"name": "q",`, `"name": "q", "deletionTimestamp": "now",`, 1): "being deleted stops=true",
		set(2, `, "serviceName": ""`):                     "give it a headless Service stops=false",
		set(2, `, "podManagementPolicy": "OrderedReady"`): "podManagementPolicy: Parallel",
		set(2, `, "serviceName": "hiding"`):               "publishNotReadyAddresses: true on the Service hiding",
		set(2, `, "ordinals": {"start": 2}`):              "q-0=terminating q-2=running q-3=pending",
	} {
		api, s := start(t)
		api.Set(setPath, object)
		api.Set(core+"services/hiding", `{"spec": {}}`)
		v, err := s.View(t.Context())
		got := fmt.Sprintf("%v stops=%t %s", err, errors.Is(err, cluster.ErrGroupStops), v.Hint)
		for _, p := range v.Peers {
			got += fmt.Sprintf(" %s=%s", p.Name, p.State)
		}
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOutdatedWhileStatusIsBehind(t *testing.T) {
	for observed, want := range map[int]bool{6: true, 7: false} {
		api, s := start(t)
		api.Set(setPath, strings.NewReplacer(`"name": "q",`, `"name": "q", "generation": 7,`,
			`"status": {`, fmt.Sprintf(`"status": {"observedGeneration": %d, `, observed)).Replace(set(3, "")))
		v, err := s.View(t.Context())
		if pod, _ := v.Peer("q-2"); err != nil || pod.Outdated != want {
			t.Errorf("generation 7, observed %d: outdated is %t, want %t: %v", observed, pod.Outdated, want, err)
		}
	}
}

// TestSelf: a container that restarts while the API server is down still knows who it is.
func TestSelf(t *testing.T) {
	const name = "q-1.svc.ns.svc.example.org"
	s := &Source{hostname: "q-1", namespace: "ns", fqdn: fqdnIn("127.0.0.1\tlocalhost\n10.0.0.1\t"+name+"\tq-1\n", "q-1")}
	self, err := s.Self(t.Context())
	if _, set, _ := s.place(); err != nil || self.Name != "q-1" || self.Host != name || set != "q" || s.clusterDomain() != "example.org" {
		t.Errorf("%+v of %s in %s: %v", self, set, s.clusterDomain(), err)
	}
}

func TestOpenRefuses(t *testing.T) {
	for _, raw := range []string{"kubernetes://a/b/c", "kubernetes://host:443", "kubernetes://u@q", "kubernetes://?size=3"} {
		if _, err := Open(raw, entry.Ports{}); err == nil {
			t.Errorf("%s is accepted", raw)
		}
	}
}

// TestSite: a namespace keeps its identity when the release is installed again.
func TestSite(t *testing.T) {
	for root, want := range map[string]string{`{"metadata": {"uid": "of the namespace"}}`: "of the namespace", "": "of the set"} {
		api, s := start(t)
		api.Set(setPath, strings.Replace(set(2, ""), `"name": "q",`, `"name": "q", "uid": "of the set",`, 1))
		api.Set(core+"configmaps/kube-root-ca.crt", root)
		if v, err := s.View(t.Context()); err != nil || string(v.Site) != want {
			t.Errorf("the site is %q, want %q: %v", v.Site, want, err)
		}
	}
}

func TestClaim(t *testing.T) {
	api, s := start(t)
	api.Set(core+"persistentvolumeclaims/data-q-2", `{"metadata": {"name": "data-q-2", "uid": "u"}}`)
	v, err := s.View(t.Context())
	for name, want := range map[string]string{"q-0": "", "q-2": "u"} {
		if pod, _ := v.Peer(name); err != nil || pod.Claim != want {
			t.Errorf("%s has the claim %q, want %q: %v", name, pod.Claim, want, err)
		}
	}
}
