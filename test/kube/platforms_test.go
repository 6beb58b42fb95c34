//go:build integration && long

package kube

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
)

func (r *release) wantSecret(name string, want map[string][]byte) {
	r.t.Helper()
	got := r.secret(name)
	for file := range want {
		if !bytes.Equal(got[file], want[file]) {
			r.t.Errorf("%s in the Secret %s has changed", file, name)
		}
	}
}

// TestGuideTemplate: three pods race to fill the Secrets, and later syncs leave them alone.
func TestGuideTemplate(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.createSecrets()
	sync := r.blocks(platformsPage, "Argo CD and `helm template`")[0]
	r.follow("the first sync", sync)
	cas, client, pods := r.secret("etcd-ca"), r.secret("etcd-client"), r.podUIDs()
	writes := r.write(r.client("", ""))
	r.follow("the second sync", sync)
	r.follow("a sync on the server", strings.Replace(sync, "apply", "apply --server-side --force-conflicts", 1))
	if r.podUIDs() != pods {
		t.Error("a sync restarted pods")
	}
	r.step("a pod is deleted", func() { r.deletePods([]string{"etcd-1"}) })
	r.wantSecret("etcd-ca", cas)
	r.wantSecret("etcd-client", client)
	writes.wantNoFailure()
	writes.wantNoLoss()
}

const certificateCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: certificates.cert-manager.io}
spec:
  group: cert-manager.io
  scope: Namespaced
  names: {kind: Certificate, plural: certificates}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

// issueCertificates does what cert-manager's CA issuer would do with the namespace's Certificates.
func (r *reader) issueCertificates() {
	var list struct {
		Items []struct {
			Spec struct {
				SecretName, CommonName        string
				DNSNames, IPAddresses, Usages []string
				Subject                       struct{ Organizations, OrganizationalUnits []string }
			}
		}
	}
	must(r.t, json.Unmarshal([]byte(r.kubectl("get", "certificates", "-o", "json")), &list))
	const request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
	r.sh(request + "-keyout ca.key -out ca.crt -subj /CN=issuer")
	each := func(prefix string, values ...string) (all string) {
		for _, value := range values {
			if value != "" {
				all += prefix + value
			}
		}
		return all
	}
	for _, item := range list.Items {
		s := item.Spec
		subject := each("/CN=", s.CommonName) + each("/O=", s.Subject.Organizations...) + each("/OU=", s.Subject.OrganizationalUnits...)
		names := each(",DNS:", s.DNSNames...) + each(",IP:", s.IPAddresses...)
		usages := strings.NewReplacer(",digital signature", "", " auth", "Auth").Replace(each(",", s.Usages...))
		r.sh(fmt.Sprintf(request+"-keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE "+
			"-subj '%s' -addext 'subjectAltName=%s' -addext 'extendedKeyUsage=%s'\n"+
			"kubectl create secret generic %s --from-file=ca.crt,tls.crt,tls.key", subject, names[1:], usages[1:], s.SecretName))
	}
}

// TestGuideCertManager also runs as a user that OpenShift might assign.
func TestGuideCertManager(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	must(t, os.WriteFile(r.home+"/crd.yaml", []byte(certificateCRD), 0o600))
	r.sh("kubectl apply -f crd.yaml; kubectl wait --for condition=Established -f crd.yaml")
	r.kubectl("create", "secret", "generic", "etcd-root", "--from-literal=password=new")
	r.createSecrets()
	r.sh(r.blocks(platformsPage, "cert-manager")[0] +
		" --set auth.existingSecret=etcd-root,podSecurityContext.runAsUser=1000650000,podSecurityContext.runAsGroup=0,podSecurityContext.fsGroup=1000650000")
	r.step("the certificates are issued", r.issueCertificates)
	r.wantGatewayLogin("new")
	if answer := r.post(":2378/v1/resume", "{}", ""); !strings.Contains(answer, "permission denied") {
		t.Errorf("a client's order to the agent: %s", answer)
	}
	if answer := r.post(":2380/members", "", ""); !strings.Contains(answer, "tls: bad certificate") {
		t.Errorf("a client on the peer port: %s", answer)
	}
	writes := r.write(r.client("root", "new"))
	r.step("one claim is lost", func() { r.lose("etcd-1") })
	r.says("load/", "etcdctl", "get", "load/", "--prefix", "--limit=1")
	writes.wantNoLoss()
	other := *r.release
	other.name = "other"
	if err := other.helm(storeless, "tls.existingSecret=etcd-member"); err == nil || !strings.Contains(err.Error(), "use tls.certificateSecret") {
		t.Errorf("a certificate in place of the CAs: %v", err)
	}
}

// TestGuideClientUser: applications are the etcd user that the certificate names.
func TestGuideClientUser(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.size = 1
	r.kubectl("create", "secret", "generic", "etcd-root", "--from-literal=password=new")
	r.install(storeless, "replicaCount=1", "auth.existingSecret=etcd-root")
	r.says("true", "etcdctl", "auth", "status")
	r.says("created", "etcdctl", "user", "add", "client", "--no-password")
	r.says("granted", "etcdctl", "user", "grant-role", "client", "root")
	r.follow("the common name", r.blocks(chartPage, "The client certificate's user")[0])
	r.write(r.client("", "")).wantNoLoss()
	client := r.secret("etcd-client")
	r.install()
	r.wantSecret("etcd-client", client)

	r.sh(r.blocks(chartPage, "Move to another etcd")[0] + "\ngrep -q load/ etcd.db")
}

// TestLateDisk: the only pod starts before the disk of its local volume is mounted.
func TestLateDisk(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.size = 1
	r.sh(`mkdir disk volume; mount -t tmpfs tmpfs disk; mount --bind disk volume; kubectl create -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: late}
spec:
  capacity: {storage: 8Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: late
  local: {path: $PWD/volume}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
END`)
	defer r.sh("umount --lazy volume disk")
	r.install(storeless, "replicaCount=1", "persistence.storageClass=late")
	r.says("OK", "etcdctl", "put", "key", "kept")
	r.stop()
	r.sh("umount volume; kubectl scale statefulset etcd --replicas 1")
	r.says("not mounted on its node", "explain")
	r.follow("the disk is mounted", "mount --bind disk volume; kubectl delete pod etcd-0 --wait=false")
	r.says("kept", "etcdctl", "get", "key")
	r.wantEpoch(1)
}
