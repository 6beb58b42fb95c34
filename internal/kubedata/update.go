package kubedata

import (
	"bytes"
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

	"github.com/quorate/quorate/internal/sys/slice"
)

// bookkeeping are the annotations that describe an object's own past.
var bookkeeping = []string{"deployment.kubernetes.io/revision", "deprecated.daemonset.template.generation"}

// contentDigest covers what a person wrote: the labels, the annotations, the owners, the finalizers,
// and all outside the metadata and the status.
func contentDigest(value []byte) [sha256.Size]byte {
	all, err := fields(value)
	if err != nil {
		return sha256.Sum256(value)
	}
	o := unstructured.Unstructured{Object: all}
	labels, annotations := o.GetLabels(), o.GetAnnotations()
	owners := slices.Sorted(slices.Values(slice.Map(o.GetOwnerReferences(), func(ref metav1.OwnerReference) string { return string(ref.UID) })))
	maps.DeleteFunc(annotations, func(name, _ string) bool {
		return slices.Contains(bookkeeping, name) || name == corev1.LastAppliedConfigAnnotation
	})
	delete(all, "metadata")
	if !isStatusContent(value) {
		delete(all, "status")
	}
	text, _ := json.Marshal(all) // it was decoded from JSON or its like
	return sha256.Sum256(fmt.Appendf(text, "%q%q%q%q", labels, annotations, owners, slices.Sorted(slices.Values(o.GetFinalizers()))))
}

// isStatusContent reports that a custom resource has a status, but no subresource for it. Any update can then set it.
func isStatusContent(value []byte) bool {
	if !bytes.HasPrefix(value, []byte("{")) {
		return false
	}
	o, _ := metadataOf(value) // a damaged one has no entries
	return slices.ContainsFunc(o.ManagedFields, func(m metav1.ManagedFieldsEntry) bool {
		var set map[string]any
		return m.Subresource == "" && m.FieldsV1 != nil && json.Unmarshal(m.FieldsV1.GetRawBytes(), &set) == nil && set["f:status"] != nil
	})
}

// fixedPaths are the kinds whose content is bound to something outside the object, so that a new one cannot take it.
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

// oneWayFields are those that an update may set or raise, but never take back.
var oneWayFields = map[string][]string{
	claims:    {"spec.volumeName", "spec.storageClassName", "spec.resources"},
	volumes:   {"spec.claimRef.uid", "spec.capacity"},
	"pods":    {"spec.nodeName", "spec.schedulingGates", "spec.ephemeralContainers"},
	"minions": {"spec.podCIDRs", "spec.providerID"},
}

// plainDataPaths are the kinds without a generation or a status, whose encrypted values can go back as they are.
var plainDataPaths = []string{"secrets", "configmaps"}

func isPlainData(n Name) bool { return slices.Contains(plainDataPaths, n.Path) }

// replacement returns the old content as an update of the live object: that keeps its identity
// and its status, and gets a new generation. Every overwritten object comes from here.
func replacement(n Name, old, now []byte) ([]byte, error) {
	was, is := headerOf(old), headerOf(now)
	isSame := was.UID == is.UID
	if (was.Opaque || is.Opaque) && isPlainData(n) && !isRecord(n) {
		return old, nil
	} else if err := checkUpdate(n, old, now, isSame); err != nil {
		return nil, err
	}
	identity, _ := metadataOf(now) // checkUpdate has read it
	value, err := withMetadata(old, func(m *metav1.ObjectMeta) {
		kept := identity.ObjectMeta
		kept.Labels, kept.Annotations, kept.ManagedFields = m.Labels, m.Annotations, m.ManagedFields
		for _, name := range bookkeeping {
			if text, has := identity.Annotations[name]; has {
				metav1.SetMetaDataAnnotation(&kept, name, text)
			}
		}
		if isSame {
			kept.OwnerReferences = m.OwnerReferences
			// A newer finalizer stays, because its controller may have something to clean up.
			kept.Finalizers = append(kept.Finalizers, slice.Without(m.Finalizers, kept.Finalizers, finalizersOfDeletion)...)
		}
		*m = kept
	})
	if err == nil && n.Path == services && !isSame {
		value, err = withAddressesOf(value, now)
	}
	if err == nil && !isStatusContent(old) && !isStatusContent(now) {
		value, err = withStatusOf(value, now)
	}
	if err != nil {
		return nil, err
	}
	return afterGeneration(value, is.Generation)
}

// afterGeneration raises a value's generation above the live object's. Many controllers ignore any other change.
func afterGeneration(value []byte, live int64) ([]byte, error) {
	if live == 0 || isEncrypted(value) {
		return value, nil
	}
	return withMetadata(value, func(m *metav1.ObjectMeta) { m.Generation = max(m.Generation, live) + 1 })
}

// checkUpdate says where Kubernetes allows no update from now to old. No API server validates the write.
func checkUpdate(n Name, old, now []byte, isSame bool) error {
	was, errOld := fields(old)
	is, errNow := fields(now)
	fixed := fixedFields[n.Path]
	isImmutable := is["immutable"] == true || is["type"] == string(corev1.SecretTypeServiceAccountToken)
	switch {
	case errOld != nil || errNow != nil:
		return errors.New("quorate cannot read it")
	case isRecord(n):
		return errors.New("only Helm may change a release's record")
	case !isSame && slices.Contains(fixedPaths, n.Path):
		return errors.New("a new object of this kind cannot take the old content")
	case !isSame && isImmutable:
		return errors.New("the new one is immutable")
	case isImmutable:
		fixed = []string{"immutable", "data", "binaryData"}
	case n.Path == definitions:
		return checkDefinesStored(old, now)
	case isSame:
		fixed = oneWayFields[n.Path]
	}
	for _, name := range fixed {
		before, _, _ := unstructured.NestedFieldNoCopy(was, strings.Split(name, ".")...)
		after, _, _ := unstructured.NestedFieldNoCopy(is, strings.Split(name, ".")...)
		if !reflect.DeepEqual(before, after) {
			return fmt.Errorf("no update may change its field %s back", name)
		}
	}
	return nil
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
