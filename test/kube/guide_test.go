//go:build integration && long

package kube

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

const (
	chartPage     = "deploy/kubernetes.md"
	platformsPage = "deploy/kubernetes-platforms.md"
	bitnamiPage   = "migrate/bitnami.md"
)

// reader follows the manual in a namespace of its own, where the release is called etcd.
type reader struct {
	*release
	home string
	// replace has pairs of a text in the manual and what stands for it here.
	replace []string
}

func newReader(t *testing.T) *reader {
	r := &reader{release: newRelease(t), home: t.TempDir()}
	r.name = "etcd"
	bucket := r.bucketURL()
	r.replace = []string{"image.repository=registry.example.org/quorate", "image.pullPolicy=Never,resources.requests.cpu=1m",
		"s3://my-bucket?region=us-east-1", bucket, "s3://my-bucket", "'" + bucket + "'", "=...", "=test",
		"generic etcd-s3", "generic etcd-s3 --from-literal=AWS_EC2_METADATA_DISABLED=true"}
	must(t, os.Symlink(dist, r.home+"/dist"))
	r.sh("cp " + dir + "/kubeconfig kubeconfig; kubectl config set-context --current --namespace " + r.namespace)
	return r
}

// blocks returns the shell blocks between a heading and the next one.
func (r *reader) blocks(page, heading string) (all []string) {
	r.t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, "docs", page))
	must(r.t, err)
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, m := range regexp.MustCompile("(?s)```sh\n(.*?)\n *```").FindAllStringSubmatch(section, -1) {
		all = append(all, m[1])
	}
	if len(all) == 0 {
		r.t.Fatalf("%s has no commands under %q", page, heading)
	}
	return all
}

// sh runs commands, and stops at the first that fails. PASSWORD is "new".
func (r *reader) sh(commands string) string {
	r.t.Helper()
	out, err := run("env", "-C", r.home, "KUBECONFIG="+r.home+"/kubeconfig", "PATH="+dir+":"+os.Getenv("PATH"), "PASSWORD=new",
		"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "bash", "-eo", "pipefail", "-c", strings.NewReplacer(r.replace...).Replace(commands))
	must(r.t, err)
	return out
}

// follow runs commands, and waits until the cluster is whole.
func (r *reader) follow(what, commands string) {
	r.t.Helper()
	r.step(what, func() { r.sh(commands) })
}

// createSecrets takes the steps of the install that come before Helm.
func (r *reader) createSecrets() {
	r.t.Helper()
	r.sh(strings.Join(r.blocks(chartPage, "Install")[:2], "\n"))
}

func (r *release) podUIDs() string {
	return r.kubectl("get", "pod", "-o", "jsonpath={.items[*].metadata.uid}")
}

// TestGuideOperations installs, changes the password, grows the volumes and uninstalls.
func TestGuideOperations(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	r.kubectl("create", "secret", "generic", "etcd-root", "--from-literal=password=old")
	r.createSecrets()
	r.follow("install", r.blocks(chartPage, "Install")[2]+" --set auth.existingSecret=etcd-root")

	readySince := func() string {
		return r.kubectl("get", "pod", "-o", `jsonpath={.items[*].status.conditions[?(@.type=="Ready")].lastTransitionTime}`)
	}
	since, pods := readySince(), r.podUIDs()
	inEtcd, inSecret, _ := strings.Cut(r.blocks(chartPage, "The root password")[0], "\n")
	r.sh(inEtcd)
	r.says("denied", "status")
	writes := r.write(r.client("root", "new"))
	for range 8 { // 100 writes take a second, and three failed probes end a pod's readiness
		writes.awaitWrites()
	}
	r.follow("the Secret changes", inSecret+"\nkubectl annotate pod --all refresh=now") // the kubelet then updates the file at once
	if now := readySince(); now != since {
		t.Errorf("the pods were Ready since %s, and now since %s", since, now)
	}

	if err := r.helm("persistence.size=16Gi"); err == nil || !strings.Contains(err.Error(), "grow-the-volumes") {
		t.Errorf("a new size: %v", err)
	}
	r.follow("grow the volumes", strings.Join(r.blocks(chartPage, "Grow the volumes"), "\n"))
	r.sh("helm upgrade etcd dist/quorate-*.tgz --reuse-values --set persistence.size=16384Mi,global.storageClass=ignored")
	if sizes := r.kubectl("get", "pvc,statefulset", "-o", "jsonpath={..requests.storage}"); sizes != "16Gi 16Gi 16Gi 16Gi" || r.podUIDs() != pods {
		t.Errorf("sizes %s; the pods were %s, and are %s", sizes, pods, r.podUIDs())
	}
	writes.wantNoFailure()
	writes.wantNoLoss()

	r.sh("helm uninstall etcd")
	r.awaitNoPods()
	r.sh(r.blocks(chartPage, "Uninstall")[0])
	if left := r.kubectl("get", "pvc,secret,configmap", "-o", "name"); left != "secret/etcd-keys\nsecret/etcd-root\nsecret/etcd-s3\nconfigmap/kube-root-ca.crt\n" {
		t.Errorf("after the clean-up: %s", left)
	}
}

// TestGuideDeadNode runs alone. While the kubelet is paused, it confirms no deletion, as on a dead node.
func TestGuideDeadNode(t *testing.T) {
	r := newReader(t)
	r.install(r.bucket()...)
	writes := r.write(r.client("", ""))
	uid := r.kubectl("get", "pvc", "data-etcd-1", "-o", "jsonpath={.metadata.uid}")
	steps := r.blocks(chartPage, "Replace a dead node") // the first shows the status
	must(t, kubelet.Process.Signal(syscall.SIGSTOP))
	resume := func() { must(t, kubelet.Process.Signal(syscall.SIGCONT)) }
	defer resume()
	r.sh("timeout 60 sh -ec '" + strings.Join(steps[1:], "\n") + "'")
	r.eventually("the pod has a new claim", func() error {
		if now, err := r.try("get", "pvc", "data-etcd-1", "-o", "jsonpath={.metadata.uid}"); err != nil || now == uid {
			return fmt.Errorf("claim %s: %v", now, err)
		}
		return nil
	})
	r.step("the member is replaced", resume)
	r.sh(steps[0])
	writes.wantNoLoss()
	r.wantEpoch(1)
}

// TestGuideBitnami: a release of this chart stands for Bitnami's, as the source of the snapshot.
func TestGuideBitnami(t *testing.T) {
	t.Parallel()
	r := newReader(t)
	old := *r.release
	old.name, old.size = "old-etcd", 1
	r.kubectl("create", "secret", "generic", "old-root", "--from-literal=password=new")
	old.install(storeless, "replicaCount=1", "tls.enabled=false", "config.insecure=true", "auth.existingSecret=old-root")
	_, err := old.quorate("etcdctl", "put", "moved", "yes")
	must(t, err)

	r.replace = append(r.replace, "default.etcd", r.namespace+".etcd")
	steps := r.blocks(bitnamiPage, "Steps")
	r.sh("trap 'kill $!' ERR\n" + steps[0]) // port-forward would keep the output open
	r.sh(steps[1])
	r.sh(r.blocks(chartPage, "Install")[1])

	volume := r.kubectl("get", "pvc", "data-old-etcd-0", "-o", "jsonpath={.spec.volumeName}")
	r.kubectl("patch", "pv", volume, "-p", `{"spec": {"persistentVolumeReclaimPolicy": "Delete"}}`)
	r.sh("helm uninstall old-etcd\n" + r.blocks(bitnamiPage, "Keep the old name")[0])
	if policy, claims := r.kubectl("get", "pv", volume, "-o", "jsonpath={.spec.persistentVolumeReclaimPolicy}"), r.kubectl("get", "pvc", "-o", "name"); policy != "Retain" || claims != "" {
		t.Errorf("the old volume's policy is %s, beside the claims %q", policy, claims)
	}
	if out := r.sh(steps[2]); !strings.Contains(out, "\nmoved\n") {
		t.Errorf("lost write: the new cluster lacks the key: %s", out)
	}
	r.eventually("the new cluster is whole", r.whole)
}

// TestGuideApplications installs each recipe with one pod, on this node's small volumes.
func TestGuideApplications(t *testing.T) {
	t.Parallel()
	for application, quota := range map[string]string{"APISIX": "2147483648", "Milvus": "4294967296", "Mayastor": "8589934592"} {
		t.Run(application, func(t *testing.T) {
			r := newReader(t)
			r.createSecrets()
			r.sh(r.blocks(bitnamiPage, application)[0] + " --set replicaCount=1,persistence.size=1Gi --wait")
			if application == "Mayastor" {
				r.name = strings.TrimSuffix(r.kubectl("get", "pod", "-l", "app=etcd", "-o", "jsonpath={.items[0].metadata.name}"), "-0")
				r.kubectl("get", "service", "mayastor-etcd")
			}
			r.says(`"dbSizeQuota":`+quota, "etcdctl", "endpoint", "status", "-w", "json")
			if application == "APISIX" {
				r.wantGatewayLogin("new")
				return
			}
			_, err := r.client("", "").Put(t.Context(), "key", "in plain text")
			must(t, err)
		})
	}
}
