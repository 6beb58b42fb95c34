//go:build integration

package kube

import (
	"os"
	"strings"
	"testing"
)

// render returns what `helm template` prints, or its error.
func render(args ...string) string {
	out, err := run(append([]string{"helm", "template", "q", dist + "/quorate-" + version + ".tgz"}, args...)...)
	if err != nil {
		_, out, _ = strings.Cut(err.Error(), "\n")
	}
	return out
}

const usualValues = `
global: {imageRegistry: mirror.example.org, imagePullSecrets: [shared], storageClass: fast}
imagePullSecrets: [{name: own}]
commonLabels: {team: 20261230, app.kubernetes.io/name: other}
commonAnnotations: {owner: ann}
persistence: {labels: {tier: db}, annotations: {backup: "no"}, selector: {matchLabels: {disk: ssd}}}
volumePermissions: {enabled: true}
serviceAccount: {create: false, name: mine}
service: {type: LoadBalancer, nodePorts: {client: "32379"}, loadBalancerSourceRanges: [10.0.0.0/8]}
networkPolicy: {extraEgress: [{ports: [{port: 9000}]}]}
containerSecurityContext: {readOnlyRootFilesystem: false}
readinessProbe: {periodSeconds: 5}
livenessProbe: {failureThreshold: 30}
initContainers: [{name: first, image: tool}]
sidecars: [{name: beside, image: tool}]
extraDeploy:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: "{{ .Release.Name }}-map"}}
  - "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: {{ .Release.Name }}-text}"
`

// TestUsualValues: the API server accepts each value, and finds it in the right field.
func TestUsualValues(t *testing.T) {
	t.Parallel()
	values, objects := t.TempDir()+"/values.yaml", t.TempDir()+"/objects.yaml"
	must(t, os.WriteFile(values, []byte(usualValues), 0o600))
	rendered := render("-f", values)
	if rendered != render("-f", values) {
		t.Error("two runs render different objects")
	}
	must(t, os.WriteFile(objects, []byte(rendered), 0o600))
	const pod, claim = "StatefulSet.spec.template.spec.", "StatefulSet.spec.volumeClaimTemplates[0]."
	fields := map[string]string{
		pod + "containers[*].image":                                  "mirror.example.org/quorate:" + version + " tool",
		pod + "initContainers[*].name":                               "volume-permissions secrets first",
		pod + "initContainers[0].command[*]":                         "chown 2379 /var/lib/quorate",
		pod + "imagePullSecrets[*].name":                             "own shared",
		pod + "serviceAccountName":                                   "mine",
		pod + "containers[0].securityContext.readOnlyRootFilesystem": "false",
		pod + "containers[0].securityContext.capabilities.drop[*]":   "ALL",
		pod + "containers[0].readinessProbe.periodSeconds":           "5",
		pod + "containers[0].livenessProbe.failureThreshold":         "30",
		claim + "spec.storageClassName":                              "fast",
		claim + "spec.selector.matchLabels.disk":                     "ssd",
		claim + "metadata.labels":                                    `{"tier":"db"}`,
		claim + "metadata.annotations":                               `{"backup":"no","quorate-tls":"true"}`,
		"StatefulSet.spec.template.metadata.labels":                  `{"app.kubernetes.io/instance":"q","app.kubernetes.io/name":"quorate","team":"20261230"}`,
		"Secret.metadata.annotations.owner":                          "ann ann",
		"Secret.data":                                                "",
		"ServiceAccount.metadata.name":                               "",
		"RoleBinding.subjects[*].name":                               "mine",
		"Service.spec.ports[0].nodePort":                             "32379",
		"Service.spec.loadBalancerSourceRanges[*]":                   "10.0.0.0/8",
		"NetworkPolicy.spec.egress[*].ports[*].port":                 "2378 2379 2380 53 53 5353 5353 443 6443 9000",
		"ConfigMap.metadata.name":                                    "q-quorate q-map q-text",
	}
	var names, paths []string
	for name := range fields {
		kind, path, _ := strings.Cut(name, ".")
		names, paths = append(names, name), append(paths, `{.items[?(@.kind=="`+kind+`")].`+path+`}`)
	}
	out, err := run("kubectl", "apply", "--dry-run=server", "-f", objects, "-o", "jsonpath="+strings.Join(paths, "|"))
	must(t, err)
	got := strings.Split(out, "|")
	if len(got) != len(names) {
		t.Fatalf("kubectl printed %s", out)
	}
	for i, name := range names {
		if got[i] != fields[name] {
			t.Errorf("%s: got %q, want %q", name, got[i], fields[name])
		}
	}
}

func TestAssignedIDs(t *testing.T) {
	t.Parallel()
	const openShift = "--api-versions=security.openshift.io/v1 "
	for args, want := range map[string]int{"": 3, openShift: 0, openShift + "--set=assignedIDs=false": 3, "--set=assignedIDs=true": 0} {
		out := render(strings.Fields(args)...)
		if got := strings.Count(out, "User: 2379") + strings.Count(out, "Group: 2379"); got != want || !strings.Contains(out, "runAsNonRoot: true") {
			t.Errorf("%q: %d fixed IDs, want %d:\n%s", args, got, want, out)
		}
	}
}
