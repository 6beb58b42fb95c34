package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/sys/slice"
)

const (
	// listEvery is how often the pods and claims are listed while the StatefulSet is unchanged.
	// Its status changes with every pod that comes or goes.
	listEvery = 30 * time.Second

	zoneLabel     = "topology.kubernetes.io/zone"
	revisionLabel = "controller-revision-hash"
)

type statefulSet struct {
	Metadata kube.Meta
	Spec     struct {
		Replicas             int
		ServiceName          string
		PodManagementPolicy  string
		Ordinals             struct{ Start int }
		Selector             struct{ MatchLabels map[string]string }
		VolumeClaimTemplates []kube.Object
	}
	Status struct {
		ObservedGeneration int64
		UpdateRevision     string
	}
}

// parts are the objects that belong to one version of the StatefulSet.
type parts struct {
	version string
	at      time.Time
	pods    []kube.Pod
	claims  []kube.Object
	zones   map[string]string // by node
	site    string            // see cluster.View; "": not read yet
	// unpublished says that the headless Service hides pods that are not Ready.
	unpublished bool
}

// View reads the StatefulSet. One that is missing, is being deleted or has no replicas is an
// error: none of these says that a disk is lost.
func (s *Source) View(ctx context.Context) (cluster.View, error) {
	namespace, name, err := s.place()
	if err != nil {
		return cluster.View{}, err
	}
	var set statefulSet
	switch err := s.client.Get(ctx, kube.Ref{Resource: "statefulsets", Namespace: namespace, Name: name}, &set); {
	case errors.Is(err, kube.ErrNotFound), kube.IsForbidden(err): // `helm uninstall` deletes the Role too
		return cluster.View{}, stopping{err}
	case err != nil:
		return cluster.View{}, err
	case set.Metadata.Deleted != "":
		return cluster.View{}, stopping{fmt.Errorf("the StatefulSet %s is being deleted", name)}
	case set.Spec.Replicas == 0:
		return cluster.View{}, stopping{fmt.Errorf("the StatefulSet %s is scaled to 0", name)}
	case set.Spec.ServiceName == "":
		return cluster.View{}, fmt.Errorf("the StatefulSet %s has no serviceName; give it a headless Service", name)
	}
	s.mu.Lock()
	p := s.held
	s.mu.Unlock()
	if p.version != set.Metadata.ResourceVersion || time.Since(p.at) >= listEvery {
		if p, err = s.read(ctx, namespace, set, p); err != nil {
			return cluster.View{}, err
		}
		s.mu.Lock()
		s.held = p
		s.mu.Unlock()
	}
	return s.view(namespace, set, p), nil
}

// stopping is an error after which a pod that is told to stop has nothing to wait for.
type stopping struct{ error }

func (stopping) Is(target error) bool { return target == cluster.ErrGroupStops }

func (s *Source) read(ctx context.Context, namespace string, set statefulSet, last parts) (p parts, err error) {
	p = parts{version: set.Metadata.ResourceVersion, at: time.Now(), zones: map[string]string{}, site: last.site}
	selector := slice.Map(slices.Sorted(maps.Keys(set.Spec.Selector.MatchLabels)), func(key string) string { return key + "=" + set.Spec.Selector.MatchLabels[key] })
	if p.pods, err = kube.List[kube.Pod](ctx, s.client, kube.Ref{Resource: "pods", Namespace: namespace}, strings.Join(selector, ",")); err != nil {
		return p, err
	}
	// Claims are matched by name, as Kubernetes does: one that was made by hand may have no labels.
	if p.claims, err = kube.List[kube.Object](ctx, s.client, kube.Ref{Resource: "persistentvolumeclaims", Namespace: namespace}, ""); err != nil {
		return p, err
	}
	if p.site == "" {
		p.site = s.readSite(ctx, namespace, set)
	}
	// The rights to read the Service and the nodes are optional.
	var service struct {
		Spec struct{ PublishNotReadyAddresses bool }
	}
	err = s.client.Get(ctx, kube.Ref{Resource: "services", Namespace: namespace, Name: set.Spec.ServiceName}, &service)
	p.unpublished = err == nil && !service.Spec.PublishNotReadyAddresses
	for _, pod := range p.pods {
		name := pod.Spec.NodeName
		zone, known := last.zones[name]
		if !known && name != "" && pod.Metadata.Labels[zoneLabel] == "" {
			var node kube.Object
			if err := s.client.Get(ctx, kube.Ref{Resource: "nodes", Name: name}, &node); err != nil && !kube.IsForbidden(err) {
				continue
			}
			zone = node.Metadata.Labels[zoneLabel]
		}
		p.zones[name] = zone
	}
	return p, nil
}

// readSite returns the UID of the ConfigMap that Kubernetes creates with each namespace. It outlives
// a release, and no restore keeps it. Without the right to read it, the StatefulSet's must do.
func (s *Source) readSite(ctx context.Context, namespace string, set statefulSet) string {
	var root kube.Object
	err := s.client.Get(ctx, kube.Ref{Resource: "configmaps", Namespace: namespace, Name: "kube-root-ca.crt"}, &root)
	if kube.IsForbidden(err) || errors.Is(err, kube.ErrNotFound) {
		return set.Metadata.UID
	}
	return root.Metadata.UID
}
