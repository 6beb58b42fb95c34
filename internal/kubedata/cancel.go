package kubedata

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

// finalizersOfDeletion are added by the deletion itself.
var finalizersOfDeletion = []string{metav1.FinalizerDeleteDependents, metav1.FinalizerOrphanDependents, "customresourcecleanup.apiextensions.k8s.io"}

// checkCancels sets how long Apply watches a deletion that is under way, and says what holds each
// object whose deletion goes on.
func (p *Plan) checkCancels(ctx context.Context) {
	for _, c := range p.candidates {
		p.quiet = max(p.quiet, p.quietFor(ctx, c))
		if !c.isSame() || c.now.Terminating == nil {
			continue
		}
		if holders := foreignFinalizers(c.now.header); holders != "" && c.Action == Cancel {
			c.addNote("any cleanup by " + holders + " is not reversed")
		} else if holders != "" {
			c.addNote("it waits for its finalizers: " + holders)
		}
		if c.Action == Blocked {
			p.sayHowToKeepData(c)
		}
	}
}

// findVolumesAtRisk names the volumes whose data goes if the deletion reaches their claims before Apply.
func (p *Plan) findVolumesAtRisk(ctx context.Context) {
	for _, c := range p.where(func(c *candidate) bool { return c.Path == claims && c.isSame() && p.quiet > 0 && p.promises(c) }) {
		var v volume
		name, err := volumeOf(p.value(c))
		if err == nil && readInto(p.live.get(ctx, name).GetValue(), &v) == nil && v.isReclaimed() {
			p.AtRisk = append(p.AtRisk, name.Name)
		}
	}
}

// RetainCommand keeps the data of volumes whose claims are deleted. Without names, it has a placeholder.
func RetainCommand(volumes ...string) string {
	if len(volumes) == 0 {
		volumes = []string{"NAME"}
	}
	return "kubectl patch pv " + strings.Join(slice.Map(volumes, human.ShellWord), " ") + ` -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`
}

// foreignFinalizers names the finalizers that may clean something up.
func foreignFinalizers(h header) string {
	some := slices.DeleteFunc(slices.Clone(h.Finalizers), func(name string) bool {
		onlyProtects := name == "kubernetes.io/pvc-protection" || name == "kubernetes.io/pv-protection"
		return onlyProtects || slices.Contains(finalizersOfDeletion, name)
	})
	if len(some) == 0 {
		return ""
	}
	return human.Escaped(strings.Join(some, ", "))
}

func (p *Plan) sayHowToKeepData(c *candidate) {
	volume := c.Name
	if c.Path == claims {
		volume, _ = volumeOf(p.value(c)) // an unreadable claim gives no name
	}
	if volume.Path == volumes && volume.Name != "" {
		c.addNote("to keep the data, run `" + RetainCommand(volume.Name) + "` now")
	}
}

func namespaceOf(value []byte) (ns corev1.Namespace) {
	_ = readInto(value, &ns) // an unreadable one has no finalizers and no conditions
	return ns
}

// lostItsFinalizer reports that a pass has finalized a namespace after its deletion was cancelled.
// The next deletion of that namespace would leave its contents behind.
func (p *Plan) lostItsFinalizer(ctx context.Context, c *candidate) bool {
	has := func(value []byte) bool {
		return slices.Contains(namespaceOf(value).Spec.Finalizers, corev1.FinalizerKubernetes)
	}
	return c.Path == namespaces && has(p.value(c)) && !has(p.live.get(ctx, c.Name).GetValue())
}

// revived returns a terminating object without the traces of its deletion. Other changes since
// then are kept. old is the object as it was before, if that is known.
func revived(n Name, value, old []byte) ([]byte, error) {
	before := headerOf(old)
	value, err := withMetadata(value, func(m *metav1.ObjectMeta) {
		m.DeletionTimestamp, m.DeletionGracePeriodSeconds = nil, nil
		added := slices.DeleteFunc(m.Finalizers, func(name string) bool { return slices.Contains(before.Finalizers, name) })
		m.Finalizers = slices.DeleteFunc(slices.Concat(before.Finalizers, added), func(name string) bool {
			wasSet := before.Terminating == nil && slices.Contains(before.Finalizers, name)
			return !wasSet && slices.Contains(finalizersOfDeletion, name)
		})
		if m.Generation > 0 {
			m.Generation++ // many operators ignore any other change
		}
	})
	switch {
	case err != nil:
		return nil, err
	case n.Path == namespaces:
		return activeNamespace(value, namespaceOf(old).Spec)
	case n.Path == definitions:
		return edited(value, withoutTerminatingCondition, field(bytes.TrimPrefix(old, []byte(protobufMagic)), envelopeRaw, objectStatus), objectStatus)
	case isCustom(n.Path): // an operator may have recorded that it is deleting
		return withStatusOf(value, old)
	}
	return value, nil
}

func activeNamespace(value []byte, spec corev1.NamespaceSpec) ([]byte, error) {
	if !slices.Contains(spec.Finalizers, corev1.FinalizerKubernetes) {
		spec.Finalizers = append(spec.Finalizers, corev1.FinalizerKubernetes)
	}
	value, err := withPart(value, "spec", objectSpec, &spec)
	if err != nil {
		return nil, err
	}
	return withPart(value, "status", objectStatus, &corev1.NamespaceStatus{Phase: corev1.NamespaceActive})
}

// withoutTerminatingCondition lets the API server admit a CRD's resources again.
func withoutTerminatingCondition(crd map[string]any) {
	if conditions, has, _ := unstructured.NestedSlice(crd, "status", "conditions"); has {
		crd["status"].(map[string]any)["conditions"] = slices.DeleteFunc(conditions, func(c any) bool {
			condition, _ := c.(map[string]any)
			return condition["type"] == "Terminating"
		})
	}
}

// Explain adds to the error of a search how to keep the data that a named deletion may take meanwhile.
func (s Search) Explain(err error) error {
	for _, o := range s.Live {
		if o.Terminating != nil && holdsData(o.Name) {
			return fmt.Errorf("%w\n%s is still being deleted, so do not stop its pods; to keep a volume's data, run: %s", err, s.Catalog.ref(o.Name), RetainCommand(s.Volumes...))
		}
	}
	return err
}
