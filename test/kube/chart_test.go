//go:build integration

package kube

import (
	"context"
	"errors"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// TestChart is the short scene: TLS, a root password and no store, under writes.
func TestChart(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	r.kubectl("create", "secret", "generic", "root", "--from-literal=password=s3cr3t pass")
	r.install(storeless, "auth.existingSecret=root", "rbac.readNodes=true")
	r.says(zone, "explain", "-o", "json")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if _, err := r.client("", "").Put(ctx, "key", "x"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a write without the password: %v", err)
	}
	r.wantGatewayLogin("s3cr3t pass")
	writes := r.write(r.client("root", "s3cr3t pass"))
	r.step("one claim is lost", func() { r.lose("q-1") })
	r.scale(1)
	writes.wantNoFailure()
	writes.wantNoLoss()
	r.wantEpoch(1)
	r.says("remove", "journal")
	if log := r.kubectl("logs", "q-0"); !strings.Contains(log, "starting an etcd server") || strings.Contains(log, "s3cr3t") {
		t.Errorf("the container's log must have etcd's, and no password:\n%s", log)
	}
	if err := r.helm("tls.enabled=false"); err == nil || !strings.Contains(err.Error(), "cannot change") {
		t.Errorf("turning TLS off: %v", err)
	}
}

// TestCertificatesRenewEarly: both are renewed 10 days into cert-manager's default lifetime of 90.
func TestCertificatesRenewEarly(t *testing.T) {
	t.Parallel()
	out := render("--set", "tls.issuerRef.name=a")
	if strings.Count(out, "kind: Certificate\n") != 2 || strings.Count(out, "\n  renewBefore: 1920h0m0s\n") != 2 || strings.Contains(out, "\n  duration:") {
		t.Error(out)
	}
}

func TestValues(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"replicas=5":                                   "replicas",
		"replicaCount=three":                           "replicaCount",
		"config.backup-intervall=30m":                  "backup-intervall",
		"store.url=bucket":                             "/store/url",
		"fullnameOverride=etcd":                        "cluster: default.etcd",
		"config.size=5":                                "config.size: the chart sets this itself",
		"config.auto-recover=false":                    "auto-recover: false",
		"image.tag=20260131":                           `"localhost/quorate:20260131"`,
		"podMonitor.enabled=true":                      "quorate tls issue --role viewer",
		"podMonitor.enabled=true,tls.enabled=false":    "kind: PodMonitor",
		"prometheusRule.enabled=true":                  "alert: QuorateNoQuorum",
		"podAntiAffinity=hard":                         "requiredDuringScheduling",
		"etcdFlags={--quota-backend-bytes=4294967296}": "- --quota-backend-bytes=4294967296",

		"config.compaction-keep=1000":                                 "--auto-compaction-mode=revision",
		"config.backup-interval=30":                                   "30 has no unit",
		"persistence.storageClass=-":                                  `storageClassName: ""`,
		"serviceAccount.create=false":                                 "name the account",
		"service.nodePorts.client=32379":                              "needs service.type=NodePort",
		"tls.issuerRef.name=a,tls.existingSecret=b":                   "set at most one",
		"tls.certificateSecret=a,tls.enabled=false":                   "need tls.enabled=true",
		"tls.clientCommonName=app":                                    `/etc/quorate/tls, "app"]`,
		"tls.clientCommonName=app,tls.issuerRef.name=a":               `commonName: "app"`,
		"tls.clientCommonName=app,tls.existingSecret=a":               "only with its own CAs",
		"tls.certificateSecret=a":                                     `secretName: "a"`,
		"global.imageRegistry=a.example,image.repository=b.example/q": `"b.example/q:`,
	} {
		if out := render("--set", values); !strings.Contains(out, want) {
			t.Errorf("%s: want %q in\n%s", values, want, out)
		}
	}
}
