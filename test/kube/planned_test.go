//go:build integration && long

package kube

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
)

// TestRollingUpdates: the client keeps the certificate of the first install.
func TestRollingUpdates(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	r.install(r.bucket()...)
	writes := r.write(r.client("", ""))
	r.install("etcdFlags={--quota-backend-bytes=4294967296}")
	r.restart()
	r.restart()
	writes.wantNoFailure()
	writes.wantNoLoss()
	r.wantEpoch(1)
}

// TestUpdateBeforeStatus runs alone. The controller deletes an update's first pod before it
// writes the StatefulSet's status. The test pauses the controller and deletes the pod in its place.
func TestUpdateBeforeStatus(t *testing.T) {
	r := newRelease(t)
	r.install(storeless)
	r.step("two pods get new addresses", func() { r.deletePods([]string{"q-0", "q-1"}) })
	must(t, controllerManager.Process.Signal(syscall.SIGSTOP))
	defer func() { must(t, controllerManager.Process.Signal(syscall.SIGCONT)) }()
	r.kubectl("rollout", "restart", "statefulset", "q")
	r.kubectl("delete", "pod", "q-2", "--wait=false")
	r.eventually("q-2 delays its stop", func() error {
		if log := r.kubectl("logs", "q-2"); !strings.Contains(log, "first waits for clients") {
			return fmt.Errorf("its log: %s", log)
		}
		return nil
	})
}

func (r *release) evict(pod string) error {
	file := r.t.TempDir() + "/eviction.json"
	must(r.t, os.WriteFile(file, fmt.Appendf(nil, `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, pod), 0o600))
	_, err := r.try("create", "--raw", "/api/v1/namespaces/"+r.namespace+"/pods/"+pod+"/eviction", "-f", file)
	return err
}

func TestEvictionAndScaling(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	r.install(storeless, "tls.enabled=false", "config.insecure=true")
	writes := r.write(r.client("", ""))
	r.step("eviction", func() {
		r.eventually("the budget allows one", func() error { return r.evict("q-1") })
		if err := r.evict("q-2"); err == nil || !strings.Contains(err.Error(), "disruption budget") {
			t.Errorf("a second eviction: %v", err)
		}
	})
	for _, size := range []int{5, 3, 5, 1, 3} {
		r.scale(size)
		writes.wantNoFailure()
	}
	r.scale(5)
	r.size = 3
	r.install("replicaCount=3", "podAnnotations.both=changed")
	writes.wantNoFailure()
	r.stop()
	r.scale(3)
	writes.wantNoLoss()
	r.wantEpoch(1)
}

// TestReinstall: the ledger and the CAs outlive the release, as the claims do.
func TestReinstall(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	uninstall := func() {
		_, err := run("helm", "uninstall", "--namespace", r.namespace, "q")
		must(t, err)
		r.awaitNoPods()
	}
	r.install(storeless)
	writes := r.write(r.client("", ""))
	uninstall()
	if err := r.helm(storeless, "tls.enabled=false"); err == nil || !strings.Contains(err.Error(), "cannot change") {
		t.Fatalf("installing without TLS on the same volumes: %v", err)
	}
	r.install(storeless)
	writes.wantNoLoss()
	r.wantEpoch(1)

	uninstall()
	r.kubectl("delete", "pvc", "--all")
	must(t, r.helm(storeless))
	r.says("quorate recover --empty", "status")
}

// TestWrongStatefulSet: a wait names the settings that cause it.
func TestWrongStatefulSet(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	out, err := run("helm", "template", "q", dist+"/quorate-"+version+".tgz", "--namespace", r.namespace, "--set=fullnameOverride=q,"+storeless)
	must(t, err)
	out = strings.NewReplacer("Parallel", "OrderedReady", "publishNotReadyAddresses: true", "").Replace(out)
	file := t.TempDir() + "/wrong.yaml"
	must(t, os.WriteFile(file, []byte(out), 0o600))
	r.kubectl("apply", "-f", file)
	r.says("podManagementPolicy: Parallel", "status")
	r.says("publishNotReadyAddresses: true", "status")
}
