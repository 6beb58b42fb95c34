//go:build integration

package kube

import (
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// patience only detects a hang. A rolling update takes up to three minutes.
const patience = 5 * time.Minute

// storeless is the value for a release without backups.
const storeless = "store.url=none"

var showLogs = flag.Bool("logs", false, "print the agents' logs also if a test passes")

// release is the packaged chart as the StatefulSet q, in a namespace that enforces the
// restricted Pod Security Standard.
type release struct {
	t         *testing.T
	namespace string
	name      string // of the release and the StatefulSet
	chart     string
	size      int
	objects   *faultys3.Bucket // what bucketURL serves
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newRelease(t *testing.T) *release {
	r := &release{t: t, namespace: strings.ToLower(strings.NewReplacer("/", "-", "_", "-", "Test", "").Replace(t.Name())), size: 3,
		objects: &faultys3.Bucket{}, name: "q", chart: dist + "/quorate-" + version + ".tgz"}
	r.kubectl("create", "namespace", r.namespace)
	r.kubectl("label", "namespace", r.namespace, "pod-security.kubernetes.io/enforce=restricted")
	t.Cleanup(func() {
		if t.Failed() || *showLogs {
			out, _ := run("sh", "-c", fmt.Sprintf(`kubectl -n %[1]s get pod,pvc -o wide; kubectl -n %[1]s get events --field-selector type=Warning | tail;
				for log in /var/log/pods/%[1]s_*/*/*.log; do echo "$log"; grep -m1 -E 'panic: |fatal error: ' "$log"; grep -o 'time=.*' "$log" | tail -n 40 | cut -c1-400; done`, r.namespace))
			t.Log(out)
		}
		_, _ = r.try("delete", "statefulset", "--all", "--wait=false")
	})
	return r
}

func (r *release) try(args ...string) (string, error) {
	return run(append([]string{"kubectl", "--namespace", r.namespace}, args...)...)
}

func (r *release) kubectl(args ...string) string {
	r.t.Helper()
	out, err := r.try(args...)
	must(r.t, err)
	return out
}

// helm installs the chart, or upgrades it with more values.
func (r *release) helm(values ...string) error {
	args := []string{"helm", "upgrade", "--install", "--reuse-values", "--force-conflicts", "--namespace", r.namespace, r.name, r.chart,
		"--set=fullnameOverride=" + r.name + ",image.pullPolicy=Never,resources.requests.cpu=1m", `--set-json=extraEnv=[{"name":"AWS_EC2_METADATA_DISABLED","value":"true"}]`}
	for _, v := range values {
		args = append(args, "--set="+v)
	}
	_, err := run(args...)
	return err
}

// bucketURL serves the release's bucket on the node.
func (r *release) bucketURL() string {
	ln, err := net.Listen("tcp", nodeIP+":0")
	must(r.t, err)
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: r.objects}}
	server.Start()
	r.t.Cleanup(server.Close)
	return "s3://bucket?region=us-east-1&use_path_style=true&endpoint=" + server.URL
}

// bucket returns the values for a bucket with keys, and creates their Secrets.
func (r *release) bucket() []string {
	keys := r.t.TempDir() + "/keys"
	must(r.t, runAll("./quorate keygen "+keys))
	r.kubectl("create", "secret", "generic", "keys", "--from-file="+keys)
	r.kubectl("create", "secret", "generic", "s3", "--from-literal=AWS_ACCESS_KEY_ID=test", "--from-literal=AWS_SECRET_ACCESS_KEY=test")
	return []string{"store.url=" + r.bucketURL(), "store.existingSecret=s3", "store.keysSecret=keys"}
}

// step does something, and waits until the cluster is whole again.
func (r *release) step(what string, do func()) {
	r.t.Helper()
	began := time.Now()
	do()
	r.eventually(what+": every pod is a healthy voter", r.whole)
	r.t.Logf("%s: %.1f s", what, time.Since(began).Seconds())
}

func (r *release) install(values ...string) {
	r.t.Helper()
	r.step("helm "+strings.Join(values, " "), func() { must(r.t, r.helm(values...)) })
}

func (r *release) eventually(what string, try func() error) {
	r.t.Helper()
	if err := until(patience, try); err != nil {
		r.t.Fatalf("%s: %v", what, err)
	}
}

// pods returns how many pods there are, and how many of them are Ready, current and staying.
func (r *release) pods() (all, ready int, err error) {
	var list struct {
		Items []struct {
			Kind     string
			Metadata struct {
				Generation        int
				DeletionTimestamp string
				Labels            map[string]string
			}
			Status struct {
				ObservedGeneration int
				UpdateRevision     string
				ContainerStatuses  []struct{ Ready bool }
			}
		}
	}
	out, err := r.try("get", "statefulset,pod", "-l", "app.kubernetes.io/instance="+r.name, "-o", "json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &list)
	}
	revision := ""
	for _, o := range list.Items {
		if o.Kind == "StatefulSet" {
			if o.Status.ObservedGeneration == o.Metadata.Generation {
				revision = o.Status.UpdateRevision
			}
			continue
		}
		all++
		if s := o.Status.ContainerStatuses; len(s) == 1 && s[0].Ready && o.Metadata.DeletionTimestamp == "" && o.Metadata.Labels["controller-revision-hash"] == revision {
			ready++
		}
	}
	return all, ready, err
}

func (r *release) whole() error {
	if all, ready, err := r.pods(); err != nil || all != r.size || ready != r.size {
		return fmt.Errorf("%d of %d pods are ready, want %d: %v", ready, all, r.size, err)
	}
	if s, err := r.status(); s.State != control.Healthy || s.Voters != r.size {
		return fmt.Errorf("%s with %d voters: %s: %v", s.State, s.Voters, s.Reason, err)
	}
	return nil
}

// quorate runs a command in the first pod.
func (r *release) quorate(args ...string) (string, error) {
	return r.try(append([]string{"exec", r.name + "-0", "--", "quorate"}, args...)...)
}

func (r *release) status() (s control.Status, err error) {
	out, err := r.quorate("status", "-o", "json")
	if json.Unmarshal([]byte(out), &s) == nil {
		return s, nil
	}
	return s, err
}

func (r *release) wantEpoch(want cluster.Epoch) {
	r.t.Helper()
	switch s, err := r.status(); {
	case s.Epoch > want:
		r.t.Fatalf("epoch %d, want %d; there may be two clusters", s.Epoch, want)
	case s.Epoch < want:
		r.t.Fatalf("epoch %d, want %d: %v", s.Epoch, want, err)
	}
}

// says waits until the output of a command has the text, whatever its exit code.
func (r *release) says(text string, args ...string) {
	r.t.Helper()
	r.eventually(fmt.Sprintf("%v says %q", args, text), func() error {
		if out, err := r.quorate(args...); !strings.Contains(fmt.Sprint(out, err), text) {
			return fmt.Errorf("%s %v", out, err)
		}
		return nil
	})
}

// stores writes a key, and waits until the store has it.
func (r *release) stores(key string) {
	r.t.Helper()
	r.says("OK", "etcdctl", "put", key, "value-of-"+key)
	r.says("value-of-"+key, "data", "get", key)
}

func (r *release) restart() {
	r.t.Helper()
	r.step("rolling update", func() { r.kubectl("rollout", "restart", "statefulset", r.name) })
}

func (r *release) scale(size int) {
	r.t.Helper()
	r.size = size
	r.step(fmt.Sprint("scale to ", size), func() { r.kubectl("scale", "statefulset", r.name, "--replicas", strconv.Itoa(size)) })
}

// stop scales to 0.
func (r *release) stop() {
	r.t.Helper()
	r.kubectl("scale", "statefulset", r.name, "--replicas", "0")
	r.awaitNoPods()
}

func (r *release) awaitNoPods() {
	r.t.Helper()
	r.eventually("no pod is left", func() error {
		if all, _, err := r.pods(); all > 0 || err != nil {
			return fmt.Errorf("%d pods: %v", all, err)
		}
		return nil
	})
}

// lose deletes pods with their claims.
func (r *release) lose(pods ...string) {
	r.t.Helper()
	for _, pod := range pods {
		r.kubectl("delete", "pvc", "data-"+pod, "--wait=false")
	}
	r.deletePods(pods)
}

// deletePods waits for the pods by UID. kubectl waits by name, and can hang on a pod's replacement.
func (r *release) deletePods(pods []string, flags ...string) {
	r.t.Helper()
	getUIDs := []string{"get", "pod", "--ignore-not-found", "--no-headers", "-o", "custom-columns=UID:.metadata.uid"}
	deleted := strings.Fields(r.kubectl(slices.Concat(getUIDs, pods)...))
	r.kubectl(slices.Concat([]string{"delete", "pod", "--wait=false", "--ignore-not-found"}, flags, pods)...) // a rolling update may delete one first
	r.eventually("the deleted pods are gone", func() error {
		present, err := r.try(getUIDs...)
		for _, uid := range deleted {
			if strings.Contains(present, uid) {
				return fmt.Errorf("pod %s still exists", uid)
			}
		}
		return err
	})
}
