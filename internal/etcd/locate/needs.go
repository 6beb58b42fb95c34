package locate

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/quorate/quorate/internal/etcd"
)

// Manifests is kubeadm's directory of static pods.
const Manifests = "/etc/kubernetes/manifests"

// Role says how a restore treats a file. The values are stored.
type Role string

// The roles. Most files have none.
const (
	RoleOwn        Role = "own"        // a certificate for this machine's address, or its key
	RoleClusterCA  Role = "cluster_ca" // the CA that kubelets and kubeconfigs trust
	RoleEncryption Role = "encryption" // the API server's EncryptionConfiguration
	RoleToken      Role = "token"      // with which k3s or RKE2 encrypts its keys in etcd
	RoleManifest   Role = "manifest"   // a static pod
)

// Needed is a file that a restore needs. Its path is on this machine, unless it begins with /proc.
type Needed struct {
	Path string `json:"path"`
	Role Role   `json:"role,omitempty"`
}

// Needs are the files outside etcd's data that a restore needs.
type Needs struct {
	Etcd []Needed `json:"etcd,omitempty"`
	// ControlPlane and API are zero if no API server has been seen on this machine.
	ControlPlane []Needed  `json:"control_plane,omitempty"`
	API          APIServer `json:"api_server,omitzero"`

	apiProcess etcd.Running
}

// AreChanging reports that the API server has exited, so that the next one may name other files.
func (n Needs) AreChanging() bool { return n.apiProcess.PID() != 0 && !n.apiProcess.Alive() }

// APIServer is where a Kubernetes API server advertises itself.
type APIServer struct {
	Address string `json:"address,omitempty"`
	Port    int    `json:"port"`
}

// All returns each file once, sorted by path.
func (n Needs) All() []Needed {
	all := slices.Concat(n.Etcd, n.ControlPlane)
	slices.SortFunc(all, func(a, b Needed) int { return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(b.Role, a.Role)) })
	return slices.CompactFunc(all, func(a, b Needed) bool { return a.Path == b.Path })
}

// Needs reads the settings of etcd and of the Kubernetes control plane on this machine. What does not
// run now needs what it last did.
func (e Etcd) Needs(last Needs) (Needs, error) {
	if dir := cmp.Or(e.Setup.DataDir, e.DataDir); IsEmbedded(dir) { // their other keys are in etcd
		return Needs{Etcd: []Needed{{embeddedFile(dir, "token"), RoleToken}}}, nil
	}
	if e.PID == 0 && e.Caller.Cert != "" {
		return last, errors.New("the agent cannot see etcd's process, as in a pod; `quorate backup setup` runs it on the machine itself")
	}
	now := last
	var others []Needed
	sawAPI := false
	for _, p := range running(func(argv []string) bool { return isServer(argv) || isControlPlane(argv) }) {
		switch {
		case p.apart, p.program == apiServer && !p.uses(e):
		case p.program == apiServer:
			port, _ := strconv.Atoi(p.Flag("secure-port"))
			now.API, now.apiProcess, sawAPI = APIServer{p.Flag("advertise-address"), cmp.Or(port, 6443)}, p.Running, true
			fallthrough
		case strings.HasPrefix(p.program, "kube-"):
			others = append(others, p.needs()...)
		case sameFile(p.dataDir, e.DataDir):
			now.Etcd = p.needs()
		}
	}
	if sawAPI {
		now.ControlPlane = append(others, staticPods()...)
	}
	return now, nil
}

// uses reports that an API server keeps its objects in that etcd. Behind a proxy, only the CA shows it.
func (p process) uses(e Etcd) bool {
	_, port := HostPort(e.Endpoint)
	hasPort := regexp.MustCompile(fmt.Sprintf(`:%d\b`, port)).MatchString
	return hasPort(p.Flag("etcd-servers")+","+p.Flag("etcd-servers-overrides")) || sameFile(p.reach(p.Flag("etcd-cafile")), e.Caller.CA)
}

const apiServer = "kube-apiserver"

func isControlPlane(argv []string) bool {
	return len(argv) > 1 && slices.Contains([]string{apiServer, "kube-controller-manager", "kube-scheduler"}, filepath.Base(argv[0]))
}

var (
	roles = map[string]Role{
		"cert-file": RoleOwn, "key-file": RoleOwn, "peer-cert-file": RoleOwn, "peer-key-file": RoleOwn,
		"tls-cert-file": RoleOwn, "tls-private-key-file": RoleOwn,
		"client-ca-file": RoleClusterCA, "encryption-provider-config": RoleEncryption,
	}
	// namesFile matches the flags whose value is a path, or a list with paths in it.
	namesFile = regexp.MustCompile(`(file|config|certificate|authority|key|^auth-token)$`)
	// notNeeded matches output, and the kubeconfigs that kubeadm makes again.
	notNeeded = regexp.MustCompile(`^log[-_]file$|kubeconfig$`)
)

// needs returns the files that a process's settings name, and the key beside each certificate.
// No setting names the key of etcd's CA, without which kubeadm can issue no certificate.
func (p process) needs() (all []Needed) {
	for _, s := range p.Settings {
		if !namesFile.MatchString(s.Flag) || notNeeded.MatchString(s.Flag) {
			continue
		}
		for _, named := range pathsIn(s.Flag, s.Value) {
			path := p.reach(named)
			if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
				continue
			}
			all = append(all, Needed{path, roles[s.Flag]})
			stem := strings.TrimSuffix(path, filepath.Ext(path))
			for _, key := range []string{stem + ".key", stem + "-key.pem"} {
				if f, err := os.Open(key); err == nil && f.Close() == nil {
					all = append(all, Needed{Path: key})
				}
			}
		}
	}
	return all
}

// pathsIn takes the paths out of a value such as jwt,priv-key=/a.key or /a.crt,/a.key:example.org.
func pathsIn(flag, value string) (paths []string) {
	if strings.HasSuffix(flag, "file") && value != "" {
		return []string{value}
	}
	for _, part := range strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(",=:", r) }) {
		if filepath.IsAbs(part) {
			paths = append(paths, part)
		}
	}
	return paths
}

// staticPods are needed as they are, because operators add flags to them that kubeadm's configuration lacks.
func staticPods() (all []Needed) {
	paths, _ := filepath.Glob(Manifests + "/*.yaml")
	for _, path := range paths {
		all = append(all, Needed{path, RoleManifest})
	}
	return all
}

// User returns the user that runs etcd: root if its process is not known.
func (e Etcd) User() (uid int) {
	if p, err := procfs.NewProc(e.PID); err == nil {
		status, _ := p.NewStatus()
		uid = int(status.UIDs[1])
	}
	return uid
}

// IsContained reports that etcd's process has another root directory than this one.
func (e Etcd) IsContained() bool { return !sameFile(fmt.Sprintf("/proc/%d/root", e.PID), "/") }
