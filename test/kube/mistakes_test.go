//go:build integration

package kube

import (
	"maps"
	"regexp"
	"strings"
	"testing"
)

// mistakes are upgrades that omit or change one of the values, and the value that each refusal must name.
func mistakes(values map[string]string, others map[string]string) map[string]string {
	all := map[string]string{}
	for name, other := range others {
		wrong := maps.Clone(values)
		wrong[name] = ""
		all[joined(wrong)] = refusedAs(name)
		if wrong[name] = other; other != "" {
			all[joined(wrong)] = refusedAs(name)
		}
	}
	return all
}

func refusedAs(name string) string {
	if strings.HasPrefix(name, "tls.") {
		return "tls"
	}
	name, _, _ = strings.Cut(name, "[")
	return name
}

// joined is the argument of --set. An empty value is omitted, but overrides the tests' fullnameOverride.
func joined(values map[string]string) string {
	var all []string
	for name, value := range values {
		if value != "" || name == "fullnameOverride" {
			all = append(all, name+"="+value)
		}
	}
	return strings.Join(all, ",")
}

// TestMistakes omits and changes the name, the store and the keys, in each state of a release. Each upgrade
// is refused, and the right one ends with the application reading its keys with its first certificate.
func TestMistakes(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	values := map[string]string{"fullnameOverride": r.name, "clusterName": "prod"}
	for _, value := range r.bucket() {
		name, text, _ := strings.Cut(value, "=")
		values[name] = text
	}
	otherStore := strings.Replace(values["store.url"], "//bucket", "//bucket/other", 1)
	wrong := mistakes(values, map[string]string{"fullnameOverride": "other", "clusterName": "other", "store.url": otherStore, "store.keysSecret": "other"})
	wrong[joined(values)+",tls.existingSecret=keys"] = "tls"
	wrong[joined(values)] = ""

	// Without a cluster, Helm cannot know a mistake. Its correction is not refused.
	must(t, r.helm(joined(values), "clusterName=other", "store.url="+otherStore, "store.keysSecret=missing"))
	r.eventually("the pods exist", func() error { _, err := r.try("get", "pod", "q-0", "q-1", "q-2"); return err })
	r.step("the corrected values", func() {
		must(t, r.helm(joined(values)))
		r.kubectl("delete", "pod", "--all", "--wait=false", "--grace-period=1")
	})
	writes := r.write(r.client("", ""))
	writes.stop()
	r.stores("last")

	t.Log("running")
	r.wantRefusals(wrong)

	t.Log("degraded")
	r.kubectl("set", "image", "pod/q-2", "quorate=localhost/missing")
	r.kubectl("wait", "statefulset/q", "--for=jsonpath={.status.readyReplicas}=2", "--timeout="+patience.String())
	r.wantRefusals(wrong)

	t.Log("all lost, and the new pods cannot start")
	r.kubectl("set", "image", "statefulset/q", "quorate=localhost/missing")
	r.kubectl("delete", "pvc", "--all", "--wait=false")
	r.deletePods([]string{"q-0", "q-1", "q-2"}, "--grace-period=1")
	r.eventually("the new claims exist", func() error {
		_, err := r.try("wait", "pod/q-0", "pod/q-1", "pod/q-2", "--for=condition=PodScheduled", "--timeout=1s")
		return err
	})
	r.wantRefusals(wrong)

	r.step("the right values", func() {
		must(t, r.helm(joined(values)))
		r.kubectl("delete", "pod", "--all", "--wait=false", "--grace-period=1")
	})
	r.wantEpoch(2)
	writes.wantNoLoss()
	r.says("restored from the store as of", "status")
}

// TestConfirmedChange: the refusal gives the value that allows a change, and that value allows no other.
func TestConfirmedChange(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	values := map[string]string{"replicaCount": "0", "store.url": "s3://b", "store.keysSecret": "k", "tls.existingSecret": "k", "store.existingSecret": "s3",
		"config.backup-copy": "s3://c", "auth.existingSecret": "root", "networkPolicy.clientsFrom[0].podSelector.matchLabels.app": "a"}
	must(t, r.helm(joined(values)))
	right := joined(values) + ","
	wrong := mistakes(values, map[string]string{"tls.existingSecret": "other", "store.existingSecret": "", "config.backup-copy": "",
		"auth.existingSecret": "", "networkPolicy.clientsFrom[0].podSelector.matchLabels.app": ""})
	wrong[right+"store.url=s3://b/?region=eu-west-1,auth.existingSecret=other,networkPolicy.enabled=false"] = ""
	r.wantRefusals(wrong)

	_, err := r.dryRun(right + "store.url=s3://other")
	if err == nil {
		t.Fatal("another store was accepted")
	}
	confirmed := right + regexp.MustCompile(`confirmChange=\w+`).FindString(err.Error())
	r.wantRefusals(map[string]string{confirmed + ",store.url=s3://other": "", confirmed + ",store.url=s3://third": "store.url"})
}
