//go:build integration

package kubeadm

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/testutil/kubebin"
	"github.com/quorate/quorate/internal/testutil/quoratebin"
)

// patience only detects a hang.
const patience = 5 * time.Minute

// confined is set in the process that runs inside the namespaces.
var confined = os.Getenv("QUORATE_TEST_KUBEADM") != ""

var program string

func TestMain(m *testing.M) {
	if confined {
		os.Exit(m.Run())
	}
	os.Exit(quoratebin.With(func(path string) int { program = path; return m.Run() }))
}

// node is the machine of one test. Its commands run as root in the only writable directory.
type node struct {
	t   *testing.T
	dir string
	pid string // of a further machine's first process
}

// onNode runs the test again in namespaces of its own, and there calls it with a node that is ready for `kubeadm init`.
func onNode(t *testing.T, test func(*node)) {
	onMachine(t, func(n *node) {
		n.sh(`"$HERE/node.sh" >node.log 2>&1`)
		test(n)
	})
}

// onMachine is onNode without a kubelet or a container runtime.
func onMachine(t *testing.T, test func(*node)) {
	if confined {
		n := &node{t: t, dir: os.Getenv("HOME")}
		defer func() {
			if t.Failed() {
				logs, _ := n.try("tail -n 15 *.log machine-*/*.log /var/lib/quorate/etcd.log | cut -c1-300")
				t.Log(logs)
			}
		}()
		test(n)
		return
	}
	tools, err := kubebin.Dir()
	must(t, err)
	must(t, kubebin.Install(t.Context()))
	here, err := filepath.Abs("testdata")
	must(t, err)
	dir, err := os.MkdirTemp("", "kubeadm")
	must(t, err)
	defer os.RemoveAll(dir)
	must(t, os.Chmod(dir, 0o755))
	kube := filepath.Join(here, "../../kube/testdata")
	runtime.LockOSThread() // Pdeathsig follows the thread
	defer runtime.UnlockOSThread()
	cmd := exec.Command("unshare", "--net", "--pid", "--mount", "--uts", "--ipc", "--cgroup", "--fork", "--kill-child", "--propagation=private", "--mount-proc",
		kube+"/confine.sh", dir, os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = []string{"QUORATE_TEST_KUBEADM=1", "TOOLS=" + tools, "HERE=" + here, "KUBE=" + kube, "ETCD=" + etcdbin.Etcd(t, etcdbin.V36), "HOME=" + dir, "TMPDIR=" + dir + "/tmp",
		"KUBECONFIG=/etc/kubernetes/admin.conf", "SEEDS=" + os.Getenv("SEEDS"), "AWS_EC2_METADATA_DISABLED=true",
		"PATH=" + strings.Join([]string{dir + "/bin", filepath.Dir(program), tools + "/conda/bin", tools + "/deb/usr/bin", "/usr/sbin:/usr/bin:/sbin:/bin"}, ":")}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = t.Output(), t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, cmd.Run())
}

// try runs a script, and stops at its first error.
func (n *node) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", script)
	if n.pid != "" {
		cmd = exec.CommandContext(ctx, "nsenter", "--target", n.pid, "--net", "--pid", "--mount", "--uts", "--wd", "bash", "-ec", script)
	}
	cmd.Dir, cmd.WaitDelay = n.dir, 10*time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

func (n *node) sh(script string) string {
	n.t.Helper()
	out, err := n.try(script)
	must(n.t, err)
	return out
}

// until repeats a script until it succeeds.
func (n *node) until(script string) {
	n.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(500 * time.Millisecond) {
		if _, err := n.try(script); err == nil || time.Now().After(deadline) {
			must(n.t, err)
			return
		}
	}
}

// statusSays waits until status is healthy and matches the pattern, and logs it.
func (n *node) statusSays(pattern string) {
	n.t.Helper()
	n.until(`quorate status >status.log; grep -E '` + pattern + `' status.log`)
	n.t.Log(n.sh("cat status.log"))
}

func (n *node) write(path, text string) {
	n.t.Helper()
	must(n.t, os.WriteFile(path, []byte(text), 0o644))
}

// configure writes kubeadm.yaml, with more lines for its ClusterConfiguration.
func (n *node) configure(cluster string) {
	n.write(n.dir+"/cluster.yaml", cluster)
	n.sh(`{ cat "$HERE/kubeadm.yaml" cluster.yaml; echo "kubernetesVersion: $(kubeadm version -o short)"; echo ---; cat kubelet.yaml; } >kubeadm.yaml`)
}

var codeBlock = regexp.MustCompile("(?ms)^```\\w*\n(.*?)^```$")

// documented returns the first code block of a page that contains the text. Each pair of
// replacements must apply, so that a test cannot drift from its page.
func (n *node) documented(page, text string, replacements ...string) string {
	n.t.Helper()
	raw, err := os.ReadFile("../../docs/" + page)
	must(n.t, err)
	for _, m := range codeBlock.FindAllStringSubmatch(string(raw), -1) {
		if !strings.Contains(m[1], text) {
			continue
		}
		for i := 0; i < len(replacements); i += 2 {
			if !strings.Contains(m[1], replacements[i]) {
				n.t.Fatalf("want %q in:\n%s", replacements[i], m[1])
			}
		}
		return strings.NewReplacer(replacements...).Replace(m[1])
	}
	n.t.Fatalf("no code block of %s contains %q", page, text)
	return ""
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
