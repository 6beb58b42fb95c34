package kubedata

import (
	"bytes"
	"path"
	"reflect"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
)

// mayBeSecret looks at both the key and the value, because a Secret may be damaged or copied to
// another key. The object is nil if the value could not be decoded.
func mayBeSecret(kv *mvccpb.KeyValue, object map[string]any) bool {
	if object == nil {
		return bytes.Contains(kv.GetKey(), []byte("/secrets/")) || bytes.Contains(kv.GetValue(), []byte("Secret"))
	}
	apiVersion, _ := object["apiVersion"].(string)
	resource := path.Base(path.Dir(path.Dir(string(kv.Key))))
	isCustom := strings.Contains(apiVersion, ".")
	return !isCustom && (object["kind"] == "Secret" || resource == "secrets")
}

const hiddenOld, hiddenNew = "(hidden, old value)", "(hidden, new value)"

// hideSecrets replaces the values in two versions of a Secret, of which either may be nil. A
// placeholder tells only whether its value has changed. It is not base64, so kubectl cannot apply it.
func hideSecrets(old, now map[string]any) {
	before, after := secretValues(old), secretValues(now)
	hide := func(these, others map[[2]string]secretValue, changed string) {
		for place, s := range these {
			s.parent[s.name] = "(hidden)"
			if other, found := others[place]; found && !reflect.DeepEqual(s.value, other.value) {
				s.parent[s.name] = changed
			}
		}
	}
	hide(before, after, hiddenOld)
	hide(after, before, hiddenNew)
}

type secretValue struct {
	parent map[string]any
	name   string
	value  any
}

// secretValues finds what to hide, by section and name.
func secretValues(secret map[string]any) map[[2]string]secretValue {
	values := map[[2]string]secretValue{}
	add := func(section string, parent map[string]any, name string) {
		values[[2]string{section, name}] = secretValue{parent, name, parent[name]}
	}
	for section := range secret {
		if slices.Contains([]string{"apiVersion", "kind", "metadata", "type", "immutable"}, section) {
			continue
		}
		data := innerMap(secret, section)
		if data == nil || hasDamagedKey(data) {
			add(section, secret, section)
			continue
		}
		for name := range data {
			add(section, data, name)
		}
	}
	// kubectl, kapp and other tools keep a copy of the object in an annotation. OpenShift keeps a token in one.
	annotations := innerMap(innerMap(secret, "metadata"), "annotations")
	for name, value := range annotations {
		text, _ := value.(string)
		isCopy := slices.ContainsFunc([]string{`"data"`, "data:", "stringData"}, func(mark string) bool { return strings.Contains(text, mark) })
		if isCopy || name == corev1.LastAppliedConfigAnnotation || name == "openshift.io/token-secret.value" {
			add("metadata", annotations, name)
		}
	}
	return values
}

// hasDamagedKey finds a key that Kubernetes would refuse. A damaged length makes a key include its value.
func hasDamagedKey(data map[string]any) bool {
	for name := range data {
		if len(validation.IsConfigMapKey(name)) > 0 {
			return true
		}
	}
	return false
}
