// Package kubernetes is the discovery provider kubernetes://, which reads a StatefulSet.
//
// The machine is the ordinal, not the pod: a pod that is deleted comes back under its name, and
// its disk is the volume claim.
package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/peers/query"
	"github.com/quorate/quorate/internal/sys/input"
)

// Source is one StatefulSet. It is safe for concurrent use.
type Source struct {
	client    *kube.Client
	ports     entry.Ports
	namespace string // "": this pod's
	set       string // "": this pod's
	domain    string // the cluster's; "": as in this pod's name

	hostname string
	fqdn     string // this pod's name below its headless Service; "": it has none

	mu   sync.Mutex
	held parts
}

var (
	label   = regexp.MustCompile(`^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$`)
	podName = regexp.MustCompile(`^(.+)-(0|[1-9][0-9]{0,5})$`)
)

// Open reads kubernetes://[[NAMESPACE/]STATEFULSET][?domain=cluster.local]. It makes no request.
func Open(raw string, ports entry.Ports) (*Source, error) {
	const want = "want kubernetes://, kubernetes://STATEFULSET or kubernetes://NAMESPACE/STATEFULSET"
	u, err := url.Parse(raw)
	if err != nil || u.User != nil || u.Fragment != "" {
		return nil, errors.New(want)
	}
	q := query.Of(u)
	s := &Source{client: kube.InCluster(), ports: ports, set: u.Host, domain: strings.Trim(q.Text("domain"), ".")}
	if name := strings.Trim(u.Path, "/"); name != "" {
		s.namespace, s.set = u.Host, name
	}
	if !label.MatchString(s.namespace) || !label.MatchString(s.set) {
		return nil, errors.New(want)
	}
	hostname, _ := os.Hostname()
	hosts, _ := os.ReadFile("/etc/hosts")
	s.hostname, _, _ = strings.Cut(hostname, ".")
	s.fqdn = fqdnIn(string(hosts), s.hostname)
	return s, q.Err()
}

// fqdnIn finds the name that the kubelet has written to /etc/hosts, so that a container can
// restart while the API server is down.
func fqdnIn(hosts, hostname string) string {
	for _, name := range strings.Fields(hosts) {
		if labels := strings.Split(name, "."); len(labels) > 4 && labels[0] == hostname && labels[3] == "svc" {
			return name
		}
	}
	return ""
}

// place returns the StatefulSet's namespace and name. If only the namespace is unavailable, the name is set.
func (s *Source) place() (namespace, set string, err error) {
	if namespace, set = s.namespace, s.set; namespace == "" {
		namespace, err = kube.OwnNamespace()
	}
	if set == "" {
		m := podName.FindStringSubmatch(s.hostname)
		if m == nil {
			return "", "", cmp.Or(err, fmt.Errorf("%s is not the name of a StatefulSet's pod; write kubernetes://STATEFULSET", s.hostname))
		}
		set = m[1]
	}
	return namespace, set, input.Unavailable(err)
}

// Self returns this pod. It asks the API server only if /etc/hosts lacks the pod's name.
func (s *Source) Self(ctx context.Context) (cluster.Peer, error) {
	if s.fqdn != "" && s.domain == "" {
		return cluster.Peer{ID: s.hostname, Name: s.hostname, Host: s.fqdn}, nil
	}
	v, err := s.View(ctx)
	self, listed := v.Peer(s.hostname)
	if err == nil && !listed {
		err = fmt.Errorf("%s is not a pod of the StatefulSet", s.hostname)
	}
	return self, err
}

func (s *Source) clusterDomain() string {
	own := ""
	if s.fqdn != "" {
		own = strings.SplitN(s.fqdn, ".", 5)[4]
	}
	return cmp.Or(s.domain, own, "cluster.local")
}

// Ledger returns the ConfigMaps that hold a cluster's ledger while it has no store.
func (s *Source) Ledger(clusterName string) (*kube.Records, error) {
	namespace, set, err := s.place()
	return &kube.Records{Client: s.client, Namespace: namespace, Set: set, Cluster: clusterName}, err
}
