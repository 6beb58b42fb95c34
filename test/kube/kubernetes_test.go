//go:build integration

package kube

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	nodeIP = "10.88.0.1"
	zone   = "zone-a"
	// volumes is enough for all tests: one whose claim was deleted is not used again.
	volumes = 120
)

var apiServer, controllerManager, kubelet *exec.Cmd

// startKubernetes starts a control plane and one node. They end with the PID namespace.
func startKubernetes() error {
	for _, step := range []func() error{writeFiles, startEtcd, startRuntime, startAPIServer, startControllers, startNode} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func writeFiles() error {
	var files syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files)
	fill := strings.NewReplacer("${DIR}", dir, "${TOOLS}", os.Getenv("TOOLS"), "${TOKEN}", rand.Text(), "${FILES}", strconv.FormatUint(files.Max, 10))
	names, _ := filepath.Glob("testdata/*")
	for _, name := range names {
		text, readErr := os.ReadFile(name)
		err = errors.Join(err, readErr, os.WriteFile(filepath.Join(dir, filepath.Base(name)), []byte(fill.Replace(string(text))), 0o700))
	}
	return cmp.Or(err, os.Chdir(dir), runAll(
		"./pause-image.sh",
		"install -D pods.conflist cni/pods.conflist",
		"tar -xf "+releaseFile(".tar.gz")+" quorate",
		"openssl ecparam -name prime256v1 -genkey -noout -out accounts.key",
		"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout api.key -out api.crt -subj /CN=api "+
			"-addext subjectAltName=IP:127.0.0.1,IP:10.96.0.1"))
}

func releaseFile(suffix string) string {
	return fmt.Sprintf("%s/quorate_%s_linux_%s%s", dist, version, runtime.GOARCH, suffix)
}

func runAll(lines ...string) error {
	for _, line := range lines {
		if _, err := run(strings.Fields(line)...); err != nil {
			return err
		}
	}
	return nil
}

// daemon starts a program, with its output in NAME.log.
func daemon(line string, env ...string) (*exec.Cmd, error) {
	words := strings.Fields(line)
	log, err := os.OpenFile(filepath.Base(words[0])+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), log, log
	return cmd, cmd.Start()
}

func daemonLogs() string {
	out, _ := run("sh", "-c", "tail -n 8 "+dir+"/*.log | cut -c1-300")
	return out
}

// until returns the last error of try if it has not succeeded within the limit.
func until(limit time.Duration, try func() error) error {
	for end := time.Now().Add(limit); ; time.Sleep(500 * time.Millisecond) {
		if err := try(); err == nil || time.Now().After(end) {
			return err
		}
	}
}

func startEtcd() error {
	_, err := daemon("./quorate etcd --data-dir api-etcd --listen-client-urls http://127.0.0.1:12379 --advertise-client-urls http://127.0.0.1:12379 " +
		"--listen-peer-urls http://127.0.0.1:12380")
	return err
}

func startAPIServer() (err error) {
	apiServer, err = daemon("kube-apiserver --etcd-servers http://127.0.0.1:12379 --secure-port 443 --advertise-address " + nodeIP +
		" --service-cluster-ip-range 10.96.0.0/24 --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens.csv" +
		" --authorization-mode RBAC --kubelet-preferred-address-types InternalIP --service-account-key-file accounts.key" +
		" --service-account-signing-key-file accounts.key --service-account-issuer https://kubernetes.default.svc")
	return cmp.Or(err, until(2*time.Minute, func() error { return runAll("kubectl get --raw /readyz") }))
}

func startControllers() error {
	const common = " --kubeconfig kubeconfig --leader-elect=false --secure-port 0"
	var manager error
	controllerManager, manager = daemon("kube-controller-manager --root-ca-file api.crt --service-account-private-key-file accounts.key " +
		"--flex-volume-plugin-dir flex --pvclaimbinder-sync-period 2s" + common)
	_, scheduler := daemon("kube-scheduler" + common)
	_, dns := daemon("coredns -conf Corefile")
	return errors.Join(manager, scheduler, dns)
}

func startRuntime() error {
	libraries, _ := filepath.Glob(os.Getenv("TOOLS") + "/deb/usr/lib/*-linux-gnu")
	_, err := daemon("containerd --config containerd.toml", "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
	return cmp.Or(err, until(time.Minute, func() error { return runAll("ctr version") }),
		runAll("ctr -n k8s.io images import pause.tar", "ctr -n k8s.io images import "+releaseFile(".oci.tar")))
}

func startNode() (err error) {
	kubelet, err = daemon("kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip " + nodeIP + " --node-labels topology.kubernetes.io/zone=" + zone)
	manifest := `apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
`
	for i := range volumes {
		path := fmt.Sprintf("%s/volumes/%d", dir, i)
		err = errors.Join(err, os.MkdirAll(path, 0o755))
		manifest += fmt.Sprintf(`---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume-%d}
spec:
  capacity: {storage: 8Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: local
  local: {path: %s}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
`, i, path)
	}
	if err := cmp.Or(err, os.WriteFile("volumes.yaml", []byte(manifest), 0o600), runAll("kubectl create -f volumes.yaml")); err != nil {
		return err
	}
	return until(2*time.Minute, func() error {
		out, err := run("kubectl", "get", "node", "node1", "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].status}{.spec.taints}`)
		if err == nil && out != "True" {
			err = errors.New("the node is not ready: " + out)
		}
		return err
	})
}
