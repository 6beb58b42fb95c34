//go:build integration && long

package kube

import (
	"os"
	"strings"
	"sync"
	"testing"
)

var importReleased sync.Once

// releasedChart unpacks the chart of the last release, and imports an image with that release's binary.
func (r *reader) releasedChart() string {
	importReleased.Do(func() { r.sh(dir + "/image.sh quorate:released " + os.Getenv(releasedVariable)) })
	r.sh("git -c safe.directory='*' -C " + repository + " archive " + lastRelease + " charts | tar -x\n" +
		"sed -i 's/^appVersion: .*/appVersion: released/' charts/quorate/Chart.yaml")
	return r.home + "/charts/quorate"
}

// TestUpgradeOfChart: a release without a store keeps working. --reuse-values gives this chart none of its new defaults.
func TestUpgradeOfChart(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	current := r.chart
	r.chart, r.size = r.releasedChart(), 1
	r.kubectl("create", "secret", "generic", "etcd-root", "--from-literal=password=new")
	r.install("replicaCount=1", "auth.existingSecret=etcd-root")
	cas, client := r.secret("etcd-ca"), r.secret("etcd-client")
	writes := r.write(r.client("root", "new"))
	writes.stop()

	r.chart = current
	r.install()
	r.says(version, "version")
	r.wantSecret("etcd-client", client)
	r.wantRefusals(map[string]string{"auth.existingSecret=etcd-root": "", "auth.existingSecret=etcd-root,store.url=s3://b": "store.keysSecret", "": "auth.existingSecret"})
	r.scale(3)
	r.step("one claim is lost", func() { r.lose("etcd-2") })
	r.step("two claims are lost", func() { r.lose("etcd-1", "etcd-2") })
	r.wantEpoch(2)

	r.sh("helm uninstall etcd")
	r.awaitNoPods()
	r.install("auth.existingSecret=etcd-root")
	r.wantSecret("etcd-ca", cas)
	r.wantGatewayLogin("new")
	writes.wantNoLoss()
	r.wantEpoch(2)
}

// TestUpgradeOfOpenChart: a release without TLS or keys takes the same values, and recovers from its bucket.
func TestUpgradeOfOpenChart(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.createSecrets()
	const upgrade = "helm upgrade --install etcd dist/quorate-*.tgz --set fullnameOverride=etcd,image.repository=registry.example.org/quorate " +
		"--set store.url=s3://my-bucket,store.existingSecret=etcd-s3,tls.enabled=false"
	r.follow("the last release", strings.Replace(upgrade, "dist/quorate-*.tgz", r.releasedChart(), 1))
	r.stores("before")
	if len(r.objectsWith("value-of-before")) == 0 {
		t.Error("the search of the bucket does not find an unencrypted value")
	}
	writes := r.write(r.client("", ""))
	r.follow("this chart", upgrade)
	writes.wantNoFailure()
	writes.stop()
	r.step("one claim is lost", func() { r.lose("etcd-2") })
	r.stores("after")
	r.step("all claims are lost", func() { r.lose("etcd-0", "etcd-1", "etcd-2") })
	r.wantEpoch(2)
	writes.wantNoLoss()
	r.stores("recovered")
}

// TestUpgradeAddsKeys: a release with unencrypted backups gets keys, and recovers with them.
func TestUpgradeAddsKeys(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.createSecrets()
	current := r.chart
	r.chart, r.size = r.releasedChart(), 1
	r.install("replicaCount=1", "store.url="+r.bucketURL(), "store.existingSecret=etcd-s3")
	r.stores("before")
	r.chart = current
	r.install("store.keysSecret=etcd-keys")
	r.stores("after")
	if shown := r.objectsWith("value-of-after"); len(shown) > 0 {
		t.Errorf("these objects show a new value: %q", shown)
	}
	r.step("the claim is lost", func() { r.lose("etcd-0") })
	r.says("value-of-before", "etcdctl", "get", "before")
	r.says("value-of-after", "etcdctl", "get", "after")
}

// TestUpgradeOfTemplate: the default values of the last release still sync.
func TestUpgradeOfTemplate(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.size = 1
	const sync = "helm template etcd dist/quorate-*.tgz --set fullnameOverride=etcd,replicaCount=1,image.repository=registry.example.org/quorate | kubectl apply -f -"
	r.follow("the last release", strings.Replace(sync, "dist/quorate-*.tgz", r.releasedChart(), 1))
	cas := r.secret("etcd-ca")
	writes := r.write(r.client("", ""))
	writes.stop()
	r.follow("this chart", sync)
	r.scale(3)
	r.wantSecret("etcd-ca", cas)
	writes.wantNoLoss()
}
