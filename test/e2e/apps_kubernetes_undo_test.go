//go:build integration && long

package e2e

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/kubebin"
)

func (k *kube) kubectl(args ...string) string {
	k.r.t.Helper()
	dir, err := kubebin.Dir()
	must(k.r.t, err)
	out, err := exec.CommandContext(k.r.t.Context(), filepath.Join(dir, "conda", "bin", "kubectl"), append([]string{"--kubeconfig=/dev/null",
		"--cache-dir=" + k.r.t.TempDir(), "--server=" + k.base, "--token=test", "--insecure-skip-tls-verify"}, args...)...).CombinedOutput()
	if err != nil {
		k.r.t.Fatalf("kubectl %s: %v\n%s", args, err, out)
	}
	return string(out)
}

// TestKubernetesUndo deletes a namespace's objects, finds the deletion and puts them back.
// kube-apiserver shows them without a restart, and another namespace keeps its later changes.
func TestKubernetesUndo(t *testing.T) {
	r := newRig(t)
	hosts, names := r.backedUp(3)
	k := startKube(t, r)
	for _, namespace := range []string{"shop", "shop-2"} {
		k.kubectl("create", "namespace", namespace)
		k.kubectl("-n", namespace, "create", "configmap", "prices", "--from-literal=tea=3")
		k.kubectl("-n", namespace, "create", "configmap", "stock", "--from-literal=tea=40")
		k.kubectl("-n", namespace, "create", "secret", "generic", "till", "--from-literal=code=1234")
	}
	relists := k.relists()
	k.kubectl("-n", "shop", "delete", "configmaps,secrets", "--all")
	k.kubectl("-n", "shop-2", "patch", "configmap", "prices", "-p", `{"data":{"tea":"4"}}`)
	r.awaitShipped(r.client(names...))

	for _, prefix := range []string{"/registry/configmaps/shop/", "/registry/secrets/shop/"} {
		changes := r.data("log", "--prefix", prefix).Changes
		first := slices.IndexFunc(changes, func(c dataItem) bool { return c.Type == "delete" })
		if first < 0 {
			t.Fatalf("the log of %s has no delete: %+v", prefix, changes)
		}
		r.does("rewind", hosts[0].agentFlag(), "--prefix", prefix, "--at", fmt.Sprint(changes[first].BackTo), "--yes")
	}
	if got := k.kubectl("-n", "shop", "get", "configmaps,secrets", "-o", "name"); got != "configmap/prices\nconfigmap/stock\nsecret/till\n" {
		t.Errorf("kubectl lists:\n%s", got)
	}
	if got := k.kubectl("get", "configmaps", "-A", "--field-selector=metadata.name=prices", "-o", "jsonpath={range .items[*]}{.metadata.namespace}={.data.tea} {end}"); !strings.Contains(got, "shop=3") || !strings.Contains(got, "shop-2=4") {
		t.Errorf("the prices are %s", got)
	}
	r.eventually(time.Minute, "the watch cache has them", func() error {
		list, err := k.text(http.MethodGet, "/api/v1/namespaces/shop/configmaps?resourceVersion=0", "")
		if err == nil && !strings.Contains(list, `"name":"stock"`) {
			err = fmt.Errorf("it lists %s", list)
		}
		return err
	})
	if after := k.relists(); after != relists {
		t.Errorf("watch caches were filled %d times before, and %d times after", relists, after)
	}
}
