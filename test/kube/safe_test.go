//go:build integration && long

package kube

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/stranger"
)

// TestGuideFromNothing follows the install. Neither the ports nor the bucket show the data, and
// the bucket and the owner's keys bring it back.
func TestGuideFromNothing(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	install := r.blocks(chartPage, "Install") // the keys, the Secrets, the chart and the status
	r.follow("install", strings.Join(install[:3], "\n"))
	t.Log(r.sh(install[3]))
	inSnapshot, inLog := "key-"+rand.Text(), "key-"+rand.Text()
	r.says("OK", "etcdctl", "put", inSnapshot, "value-of-"+inSnapshot)
	r.says("backups/", "backup", "create")
	writes := r.write(r.client("", ""))
	writes.stop()
	r.stores(inLog)

	r.wantClosedPorts()
	if shown := r.objectsWith(inSnapshot, inLog, "value-of-", "load/"); len(shown) > 0 {
		t.Errorf("these objects show keys or values: %q", shown)
	}

	r.step("every pod and volume is lost", func() { r.lose("etcd-0", "etcd-1", "etcd-2") })
	r.wantEpoch(2)
	writes.wantNoLoss()
	r.stores("in-epoch-2")

	r.kubectl("delete", "namespace", r.namespace)
	r.kubectl("create", "namespace", r.namespace)
	r.follow("the namespace is lost", strings.Join(install[1:3], "\n"))
	r.wantEpoch(3)
	writes.client = r.client("", "") // with the new etcd-client
	writes.wantNoLoss()
	for _, key := range []string{inSnapshot, inLog, "in-epoch-2"} {
		r.says("value-of-"+key, "etcdctl", "get", key)
	}
	r.write(writes.client).wantNoLoss()
}

// TestSecondRelease: a release in another namespace has the store, the keys and the name of one that is
// switched off. It takes that cluster's place only by the manual's command.
func TestSecondRelease(t *testing.T) {
	t.Parallel()
	first := newReader(t)
	first.createSecrets()
	values := []string{"clusterName=prod", "store.url=" + first.bucketURL(), "store.existingSecret=etcd-s3", "store.keysSecret=etcd-keys"}
	first.install(values...)
	first.stores("first")
	first.stop()
	t.Run("elsewhere", func(t *testing.T) {
		second := newReader(t)
		second.sh("cp -r " + first.home + "/keys .\n" + second.blocks(chartPage, "Install")[1])
		must(t, second.helm(values...))
		second.says("members_of_other_group", "status")
		first.scale(3)
		first.wantEpoch(1)
		first.stores("second")

		first.stop()
		second.follow("the first is gone", second.blocks(chartPage, "Restore")[0]+" --yes")
		second.says("value-of-second", "etcdctl", "get", "second")
	})
}

// wantClosedPorts asks every port of the first pod without a certificate, from the pods' network and from a pod.
// Nothing enforces the NetworkPolicy here.
func (r *release) wantClosedPorts() {
	r.t.Helper()
	web := http.Client{Timeout: requestLimit, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	var answers []string
	for port := range strings.FieldsSeq(r.kubectl("get", "pod", r.name+"-0", "-o", "jsonpath={..containerPort}")) {
		for _, scheme := range []string{"http", "https"} {
			for _, path := range []string{"/", "/readyz", "/metrics", "/members", "/version", "/v1/status", "/v1/report"} {
				if reply, err := web.Get(scheme + "://" + r.host(0) + ":" + port + path); err == nil {
					reply.Body.Close()
					if reply.StatusCode == http.StatusOK {
						answers = append(answers, scheme+" "+port+path)
					}
				}
			}
		}
	}
	if fmt.Sprint(answers) != "[http 2381/readyz]" {
		r.t.Errorf("want only the readiness probe to answer without a certificate: %q", answers)
	}

	r.kubectl("run", "stranger", "--restart=Never", "--image=localhost/quorate:"+version, "--override-type=strategic",
		`--overrides={"spec": {"containers": [{"name": "stranger", "securityContext": {"runAsNonRoot": true, "allowPrivilegeEscalation": false,
			"capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}}}]}}`,
		"--", "etcdctl", "--endpoints=https://"+r.host(0)+":2379", "--insecure-skip-tls-verify", "get", "key-", "--prefix")
	r.kubectl("wait", "pod/stranger", "--for=jsonpath={.status.containerStatuses[0].state.terminated}", "--timeout="+patience.String())
	if log := r.kubectl("logs", "stranger"); strings.Contains(log, "value-of-") || !strings.Contains(log, "deadline exceeded") {
		r.t.Errorf("a pod without a certificate: %s", log)
	}
}

// objectsWith returns the bucket's objects that hold one of the texts, as they are or in a zstd frame.
func (r *release) objectsWith(texts ...string) (keys []string) {
	r.t.Helper()
	for _, key := range r.objects.Keys("") {
		if object, _ := r.objects.Get(key); stranger.Reads(object, texts...) {
			keys = append(keys, key)
		}
	}
	return keys
}

// TestTemplateOfNewRelease: a template cannot refuse, so the pod does, and names the chart's value.
func TestTemplateOfNewRelease(t *testing.T) {
	t.Parallel()
	for missing, values := range map[string]string{"store.url": "", "store.keysSecret": "store.url=s3://my-bucket,store.existingSecret=etcd-s3", "config.insecure": storeless + ",tls.enabled=false"} {
		t.Run(strings.ReplaceAll(missing, ".", "-"), func(t *testing.T) {
			r := newReader(t)
			r.size = 1
			r.createSecrets()
			const sync = "helm template etcd dist/quorate-*.tgz --set fullnameOverride=etcd,replicaCount=1,image.repository=registry.example.org/quorate,%s | kubectl apply -f -"
			r.sh(fmt.Sprintf(sync, values))
			r.eventually("the pod exits with 2, and names "+missing, func() error {
				code, _ := r.try("get", "pod", "etcd-0", "-o", "jsonpath={.status.containerStatuses[0]..exitCode}")
				log, err := r.try("logs", "etcd-0")
				if !strings.HasPrefix(code, "2") || !strings.Contains(log, missing) || strings.Contains(log, "starting an etcd server") {
					return fmt.Errorf("exit code %q: %s %v", code, log, err)
				}
				return nil
			})
			if stored := r.objects.Keys(""); len(r.objectsWith(`"epoch"`)) > 0 {
				t.Errorf("the refused release has stored %q", stored)
			}
			given := map[string]string{"store.url": storeless, "store.keysSecret": "store.keysSecret=etcd-keys", "config.insecure": "config.insecure=true"}[missing]
			r.follow("the value is set", fmt.Sprintf(sync, strings.TrimPrefix(values+","+given, ","))+"\nkubectl delete pod etcd-0 --wait=false")
			r.says("OK", "etcdctl", "put", "key", "value")
		})
	}
}
