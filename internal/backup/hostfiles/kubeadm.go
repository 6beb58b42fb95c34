package hostfiles

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/kubedata"
)

const (
	// Stopped holds the static pods that the kubelet is not to run yet.
	Stopped = "/etc/kubernetes/stopped"
	// KubeadmConfig is written for `kubeadm init --config`.
	KubeadmConfig = "/etc/kubernetes/kubeadm-restore.yaml"
	etcdPod       = Stopped + "/etcd.yaml"
	// kubeletConfig exists on every machine on which kubeadm has run.
	kubeletConfig = "/etc/kubernetes/kubelet.conf"
)

// Kubeadm describes the control plane that `kubeadm init` is to start.
type Kubeadm struct {
	// Version is that of Kubernetes. It is empty if the ClusterConfiguration cannot be read, as under KMS.
	Version string `json:"kubernetes_version,omitempty"`
	// RunsEtcd says that etcd is one of its static pods.
	RunsEtcd bool `json:"runs_etcd"`
	// DataDir is the directory of this machine in which that pod keeps etcd's data, or "".
	DataDir string `json:"-"`
}

// adaptToKubeadm turns the saved files of a control plane into those for this machine. It returns nil
// if kubeadm has nothing to do here.
func (v *Version) adaptToKubeadm(t Target, root string) *Kubeadm {
	_, hasPods := v.withRole(locate.RoleManifest)
	if _, err := os.Stat(filepath.Join(root, kubeletConfig)); err == nil || !hasPods || !t.Plane.HasKubeadm() {
		v.drop(locate.RoleManifest) // the operator has moved them away, to stop etcd
		return nil
	}
	from, _ := locate.HostPort(v.PeerURL)
	to, _ := locate.HostPort(t.Self.PeerURLs[0])
	move := func(text string) string {
		text = regexp.MustCompile(`\b`+regexp.QuoteMeta(from)+`\b`).ReplaceAllLiteralString(text, to)
		return strings.NewReplacer("--name="+v.Member+"\n", "--name="+t.Self.Name+"\n", "--initial-cluster="+v.Member+"=", "--initial-cluster="+t.Self.Name+"=").Replace(text)
	}
	if !t.isOwn(*v) {
		v.drop(locate.RoleOwn) // kubeadm issues them for the new name and address
	}
	for i, f := range v.Files {
		if f.Role == locate.RoleManifest {
			v.Files[i].Path, v.Files[i].Data = filepath.Join(Stopped, filepath.Base(f.Path)), []byte(move(string(f.Data)))
		}
	}
	var encryption []byte
	if f, found := v.withRole(locate.RoleEncryption); found {
		encryption = f.Data
	}
	stored := t.Plane.Kubeadm(encryption)
	config := v.initConfiguration(t, move(v.API.Address), stored) + stored.Documents
	v.Files = append(v.Files, File{Needed: locate.Needed{Path: Stopped}, Mode: fs.ModeDir | 0o700}, File{Needed: locate.Needed{Path: KubeadmConfig}, Mode: 0o600, Data: []byte(config)})
	slices.SortFunc(v.Files, func(a, b File) int { return cmp.Compare(a.Path, b.Path) })
	pod, _ := cluster.First(v.Files, func(f File) bool { return f.Path == etcdPod })
	return &Kubeadm{Version: stored.Version, RunsEtcd: v.runsEtcd(), DataDir: dataDirOf(pod.Data)}
}

func (v Version) runsEtcd() bool { return slices.Contains(v.Paths(), etcdPod) }

// dataDirOf follows a static pod's --data-dir through its volumes. It returns "" if that leads to no path of the host.
func dataDirOf(manifest []byte) (onHost string) {
	var pod struct {
		Spec struct {
			Containers []struct {
				Command, Args []string
				VolumeMounts  []struct{ Name, MountPath, SubPath string }
			}
			Volumes []struct {
				Name     string
				HostPath struct{ Path string }
			}
		}
	}
	if yaml.Unmarshal(manifest, &pod) != nil || len(pod.Spec.Containers) == 0 {
		return ""
	}
	hostPaths, etcd, inPod := map[string]string{}, pod.Spec.Containers[0], ""
	for _, v := range pod.Spec.Volumes {
		hostPaths[v.Name] = v.HostPath.Path
	}
	for _, arg := range slices.Concat(etcd.Command, etcd.Args) {
		if dir, is := strings.CutPrefix(arg, "--data-dir="); is {
			inPod = dir
		}
	}
	longest := 0
	for _, m := range etcd.VolumeMounts {
		below, err := filepath.Rel(m.MountPath, inPod)
		isInside := err == nil && filepath.IsLocal(below) && hostPaths[m.Name] != ""
		if isInside && len(m.MountPath) > longest {
			onHost, longest = filepath.Join(hostPaths[m.Name], m.SubPath, below), len(m.MountPath)
		}
	}
	return onHost
}

// initConfiguration has kubeadm write only kubeconfigs, the kubelet's settings and missing certificates.
// Its other phases would replace the static pods, and the cluster's objects, with its defaults.
func (v Version) initConfiguration(t Target, address string, stored kubedata.KubeadmConfig) string {
	skipped := "control-plane, etcd, upload-config, bootstrap-token, addon, show-join-command"
	if v.Member == t.Self.Name { // the node has its label, and the taints that the operator has left it
		skipped += ", mark-control-plane"
	}
	name := ""        // the host name
	if v.runsEtcd() { // kubeadm names the member after its node
		name = t.Self.Name
	}
	return fmt.Sprintf(`apiVersion: %s
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: %q, bindPort: %d}
nodeRegistration:
  name: %q
  ignorePreflightErrors:
    - DirAvailable-%s
    - FileAvailable--etc-kubernetes-manifests-etcd.yaml
    - FileAvailable--etc-kubernetes-manifests-kube-apiserver.yaml
    - FileAvailable--etc-kubernetes-manifests-kube-controller-manager.yaml
    - FileAvailable--etc-kubernetes-manifests-kube-scheduler.yaml
skipPhases: [%s]
`, stored.APIVersion, address, v.API.Port, name, strings.ReplaceAll(stored.DataDir, "/", "-"), skipped)
}

// checkDecrypts fails if this machine's static pod would start the API server without an EncryptionConfiguration.
func checkDecrypts(root string) error {
	for _, dir := range []string{Stopped, locate.Manifests} {
		path := filepath.Join(root, dir, "kube-apiserver.yaml")
		if pod, err := os.ReadFile(path); err == nil && !strings.Contains(string(pod), "--encryption-provider-config") {
			return fmt.Errorf("%s lacks --encryption-provider-config, so the API server could not read this state's encrypted objects; add that flag and its volume", path)
		}
	}
	return nil
}
