//go:build integration

package kube

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// dryRun returns what Helm would install with these values and no earlier ones, or why it refuses.
func (r *release) dryRun(values ...string) (string, error) {
	out, err := run("helm", "upgrade", "--install", "--dry-run=server", "--disable-openapi-validation", "--reset-values", "--namespace", r.namespace, r.name, r.chart,
		"--set=fullnameOverride="+r.name+","+strings.Join(slices.DeleteFunc(values, func(v string) bool { return v == "" }), ","))
	if err != nil {
		_, refusal, _ := strings.Cut(err.Error(), "\n") // the first line repeats the values
		return "", fmt.Errorf("%s", refusal)
	}
	return out, nil
}

// wantRefusals takes values, and the value that Helm must ask for; "" if it must accept them.
func (r *release) wantRefusals(want map[string]string) {
	r.t.Helper()
	for values, missing := range want {
		switch _, err := r.dryRun(values); {
		case missing == "" && err != nil:
			r.t.Errorf("%q: %v", values, err)
		case missing != "" && !strings.Contains(fmt.Sprint(err), ": "+missing+": "):
			r.t.Errorf("%q: want a refusal that names %s, got %v", values, missing, err)
		}
	}
}

// TestNewRelease: no new release is open, keyless with a store, or storeless, unless its owner said so.
func TestNewRelease(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	const keys, open, waiver = "store.keysSecret=k", "tls.enabled=false", "config.insecure=true"
	for _, store := range []string{"", storeless, "store.url=s3://b", "store.url=/shared"} {
		for choices := range 8 {
			values := []string{store}
			for i, value := range []string{keys, open, waiver} {
				if choices>>i&1 == 1 {
					values = append(values, value)
				}
			}
			says := func(value string) bool { return slices.Contains(values, value) }
			protected := !says(open) && (store == storeless || says(keys))
			allowed := store != "" && (protected || says(waiver))

			out, err := r.dryRun(slices.Clone(values)...)
			if allowed != (err == nil) {
				t.Errorf("%q: want it allowed: %t, got %v", values, allowed, err)
			}
			for line, want := range map[string]bool{
				"    store: ":                           true,
				"    tls-dir: /etc/quorate/tls":         !says(open),
				"    backup-key-dir: /etc/quorate/keys": says(keys),
				"    insecure: true":                    says(waiver),
			} {
				if err == nil && strings.Contains(out, "\n"+line) != want {
					t.Errorf("%q: want %q in the settings: %t", values, line, want)
				}
			}
		}
	}

	r.kubectl("create", "secret", "generic", "variables", "--from-literal=QUORATE_BACKUP_KEY_DIR=/keys")
	const bucket = "store.url=s3://b,"
	r.wantRefusals(map[string]string{
		"":                                       "store.url",
		bucket:                                   "store.keysSecret",
		storeless + "," + open:                   "tls.enabled",
		storeless + ",config.backup-copy=s3://c": "store.keysSecret",
		bucket + "config.insecure=false":         "store.keysSecret",
		bucket + "config.backup-key-dir=none":    "store.keysSecret",
		bucket + "config.backup-sign-key-file=f": "store.keysSecret",
		bucket + "config.keys=/keys":             "config.keys",

		bucket + keys + ",config.backup-recipient=none":                          "store.keysSecret",
		bucket + "config.backup-key-dir=/keys":                                   "",
		bucket + "config.backup-recipient={age1a,age1b}":                         "",
		bucket + "store.existingSecret=variables":                                "",
		bucket + "extraEnv[0].name=QUORATE_BACKUP_RECIPIENT,extraEnv[0].value=a": "",
	})
}

// TestOmittedValues: an upgrade, which forgets the earlier values, cannot drop what protects a release.
func TestOmittedValues(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	const bucket, keys, cas = "store.url=s3://b,", "store.keysSecret=k,", "tls.existingSecret=k,"
	must(t, r.helm("replicaCount=0", bucket+keys+cas))
	r.wantRefusals(map[string]string{
		bucket + keys + cas:                   "",
		keys + cas:                            "store.url",
		bucket + cas:                          "store.keysSecret",
		bucket + cas + "config.insecure=true": "store.keysSecret",
		bucket + keys:                         "tls",
		cas + storeless:                       "",
		bucket + cas + "config.backup-key-dir=none": "",
	})

	must(t, r.helm(storeless, "store.keysSecret="))
	r.wantRefusals(map[string]string{cas: "", bucket + cas: "store.keysSecret", bucket + keys + cas: ""})

	// What `helm uninstall` keeps shows that the cluster is not new. Only one without a store has ConfigMaps.
	_, err := run("helm", "uninstall", "--namespace", r.namespace, r.name)
	must(t, err)
	claim := t.TempDir() + "/claim.yaml"
	must(t, os.WriteFile(claim, []byte(keptClaim), 0o600))
	r.kubectl("create", "-f", claim)
	r.wantRefusals(map[string]string{"": "store.url", bucket + "tls.enabled=false": ""})
	r.kubectl("create", "configmap", "q-ledger-members")
	r.wantRefusals(map[string]string{"": ""})
}

const keptClaim = `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-q-0}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`
