package kubedata

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// compareContent decides what becomes of an object whose name another one has taken.
func (p *Plan) compareContent(ctx context.Context, c *candidate, note string) {
	old, now := p.value(c), p.live.get(ctx, c.Name).GetValue()
	wanted, obstacle := replacement(c.Name, old, now)
	if obstacle != nil {
		wanted = old
	}
	// A named object may be wanted for its UID, which a ServiceAccount's tokens depend on.
	wantsIdentity := c.Named && !c.isContainer() && !p.found.Query.Replace
	c.outcome = outcome{Action: Exists, Note: note, Missing: true}
	switch isEqual := contentDigest(wanted) == contentDigest(now); {
	case isRolloutHistory(c.Path) && !c.Named:
		c.outcome = outcome{Action: Exists} // its new owner has made it
	case isEqual && !wantsIdentity:
		c.Note, c.Missing = "it was created again, with the same content", false
	case isEqual:
		c.Note = "it was created again with the same content, but another UID; if you need the old UID, delete the new one and run the command again with --at " + c.State.At()
	case c.Path == definitions: // deleting the new one would delete its resources
		c.addNote("compare the two with `quorate data diff --decode`")
		c.Missing = c.Named
	case c.Path == claims || c.Path == volumes:
		c.addNote("save any data on the new volume, stop its pods, delete the new object, and run the command again with --at " + c.State.At())
	case obstacle != nil:
		c.addNote(fmt.Sprintf("%v, so delete the new one and run the command again with --at %s", obstacle, c.State.At()))
	case !p.found.Query.Replace:
		c.Replaceable = true
	default:
		c.outcome, p.replaced[c.Name] = outcome{Action: Replace}, contentDigest(now)
		if c.Opaque || c.now.Opaque {
			c.Note = "it is encrypted, so its old UID and owners come back too"
		}
	}
	if c.Path == services && obstacle == nil {
		c.addNote("it keeps its new cluster IP and node ports")
	}
}

// bookkeeping are the annotations that describe an object's own past.
var bookkeeping = []string{"deployment.kubernetes.io/revision", "deprecated.daemonset.template.generation"}

// contentDigest covers what a person wrote: the labels, the annotations and all outside the metadata and the status.
func contentDigest(value []byte) [sha256.Size]byte {
	all, err := fields(value)
	if err != nil {
		return sha256.Sum256(value)
	}
	o := unstructured.Unstructured{Object: all}
	labels, annotations := o.GetLabels(), o.GetAnnotations()
	maps.DeleteFunc(annotations, func(name, _ string) bool {
		return slices.Contains(bookkeeping, name) || name == corev1.LastAppliedConfigAnnotation
	})
	delete(all, "metadata")
	delete(all, "status")
	text, _ := json.Marshal(all) // it was decoded from JSON or its like
	return sha256.Sum256(fmt.Appendf(text, "%q%q", labels, annotations))
}

// fixedPaths are the kinds whose content is bound to something outside the object.
var fixedPaths = []string{claims, volumes, definitions, "pods", "jobs", "minions", "csinodes", "resourceclaims", "servicecidrs", "certificatesigningrequests"}

// fixedFields are those that the API server would not let change, and that controllers rely on.
var fixedFields = map[string][]string{
	"secrets":     {"type"},
	services:      {"spec.type", "spec.externalTrafficPolicy", "spec.ipFamilies", "spec.loadBalancerClass"},
	"deployments": {"spec.selector"},
	"replicasets": {"spec.selector"},
	"daemonsets":  {"spec.selector"},
	statefulSets:  {"spec.selector", "spec.serviceName", "spec.volumeClaimTemplates", "spec.podManagementPolicy"},
}

// replacement returns the old content with the new object's identity, owners, finalizers and
// status. No API server validates it, so the error says where Kubernetes allows no such update.
func replacement(n Name, old, now []byte) ([]byte, error) {
	if slices.Contains(fixedPaths, n.Path) || isRecord(n) {
		return nil, errors.New("--replace cannot change an object of this kind")
	}
	was, errOld := fields(old)
	is, errNow := fields(now)
	identity, errMeta := metadataOf(now)
	if errors.Join(errOld, errNow, errMeta) != nil {
		if n.Path == "secrets" || n.Path == "configmaps" {
			return old, nil
		}
		return nil, errors.New("--replace cannot read it")
	}
	if is["immutable"] == true || is["type"] == string(corev1.SecretTypeServiceAccountToken) {
		return nil, errors.New("the new one is immutable")
	}
	for _, name := range fixedFields[n.Path] {
		before, _, _ := unstructured.NestedFieldNoCopy(was, strings.Split(name, ".")...)
		after, _, _ := unstructured.NestedFieldNoCopy(is, strings.Split(name, ".")...)
		if !reflect.DeepEqual(before, after) {
			return nil, fmt.Errorf("--replace cannot change its %s", name)
		}
	}
	value, err := withMetadata(old, func(m *metav1.ObjectMeta) {
		kept := identity.ObjectMeta
		kept.Labels, kept.Annotations, kept.ManagedFields = m.Labels, m.Annotations, m.ManagedFields
		for _, name := range bookkeeping {
			if text, has := identity.Annotations[name]; has {
				metav1.SetMetaDataAnnotation(&kept, name, text)
			}
		}
		if kept.Generation > 0 {
			kept.Generation++
		}
		*m = kept
	})
	if err == nil && n.Path == services {
		value, err = withAddressesOf(value, now)
	}
	if err != nil {
		return nil, err
	}
	return withStatusOf(value, now)
}

// withAddressesOf gives a Service the cluster IPs and the node ports that another has been allotted.
func withAddressesOf(value, other []byte) ([]byte, error) {
	var s, now corev1.Service
	if err := errors.Join(readInto(value, &s), readInto(other, &now)); err != nil {
		return nil, err
	}
	if (s.Spec.ClusterIP == corev1.ClusterIPNone) != (now.Spec.ClusterIP == corev1.ClusterIPNone) {
		return nil, errors.New("only one of the two is headless")
	}
	s.Spec.ClusterIP, s.Spec.ClusterIPs, s.Spec.HealthCheckNodePort = now.Spec.ClusterIP, now.Spec.ClusterIPs, now.Spec.HealthCheckNodePort
	for i, port := range s.Spec.Ports {
		same := slices.IndexFunc(now.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port.Port && p.Protocol == port.Protocol })
		if same >= 0 {
			s.Spec.Ports[i].NodePort = now.Spec.Ports[same].NodePort
		} else if port.NodePort != 0 {
			return nil, fmt.Errorf("the new one has no node port for port %d", port.Port)
		}
	}
	return withPart(value, "spec", objectSpec, &s.Spec)
}
