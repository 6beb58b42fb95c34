//go:build integration && long

package kubeadm

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

const joinFlags = " --ignore-preflight-errors SystemVerification,Swap,NumCPU,Service-Kubelet,ImagePull,FileContent--proc-sys-net-ipv4-ip_forward"

// machine starts a further node that is ready for `kubeadm join`.
func (n *node) machine(name, address string) *node {
	dir, err := os.MkdirTemp(n.dir, "machine-"+name)
	must(n.t, err)
	m := &node{t: n.t, dir: dir}
	m.pid = m.sh(`"$HERE/machine.sh" ` + name + " " + address + "; cat pid")
	m.sh("NAME=" + name + " ADDRESS=" + address + ` "$HERE/node.sh" >node.log 2>&1`)
	return m
}

// hosts are the addresses of the nodes a, b and c.
var hosts = []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}

// threeNodes makes a stacked control plane of a and two further nodes, and returns them by name.
func threeNodes(a *node) map[string]*node {
	a.sh("for i in 2 3; do ip address del 10.0.0.$i/32 dev cni0; done; ip route add 10.0.0.0/24 dev cni0 src 10.0.0.1")
	a.configure("etcd: {local: {imageTag: " + etcdbin.V36 + "-0}}\n")
	a.sh(a.documented(page, "kubeadm init"))
	a.until("kubectl create configmap marker")
	a.sh("tar -cf cas.tar /etc/kubernetes/pki/{ca,sa,front-proxy-ca,etcd/ca}.*")
	join, nodes := a.sh("kubeadm token create --print-join-command 2>/dev/null"), map[string]*node{"a": a}
	for i, name := range []string{"b", "c"} {
		nodes[name] = a.machine(name, hosts[i+1])
		nodes[name].sh("tar -C / -xf ../cas.tar; " + join + " --control-plane --apiserver-advertise-address " + hosts[i+1] + joinFlags)
		a.t.Log(name, "has joined")
	}
	return nodes
}

// noWriteFails runs do while a client writes through the API server of each host. It never retries.
func (n *node) noWriteFails(what string, hosts []string, do func()) {
	admin := []byte(n.sh(`awk '/client-(certificate|key)-data/ {print $2}' /etc/kubernetes/admin.conf | base64 -d`))
	pair, err := tls.X509KeyPair(admin, admin)
	must(n.t, err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(n.sh("cat /etc/kubernetes/pki/ca.crt")))
	client := &http.Client{Timeout: 7 * time.Second, Transport: &http.Transport{TLSClientConfig: config}}
	ctx, stop := context.WithCancel(n.t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for _, host := range hosts {
		writers.Go(func() {
			count, slowest := 0, time.Duration(0)
			for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; count++ {
				<-tick
				began := time.Now()
				if err := createConfigMap(client, host); err != nil {
					n.t.Errorf("%s: a write through %s at %s: %v", what, host, began.Format(time.TimeOnly), err)
				}
				slowest = max(slowest, time.Since(began))
			}
			n.t.Logf("%s: %d writes through %s, the slowest in %s", what, count, host, slowest.Round(time.Millisecond))
		})
	}
	do()
}

func createConfigMap(client *http.Client, host string) error {
	body := fmt.Sprintf(`{"metadata": {"name": "%s-%d"}}`, host, time.Now().UnixNano())
	r, err := client.Post("https://"+host+":6443/api/v1/namespaces/default/configmaps", "application/json", strings.NewReader(body))
	if err != nil {
		return err
	}
	defer r.Body.Close()
	answer, err := io.ReadAll(r.Body)
	if r.StatusCode != http.StatusCreated {
		return fmt.Errorf("%s: %s", r.Status, answer)
	}
	return err
}

// TestThreeNodes: a stacked control plane is adopted and restarted, has a node replaced, and goes back to static pods.
func TestThreeNodes(t *testing.T) {
	onNode(t, func(a *node) {
		a.sh("mkdir store; quorate keygen keys")
		nodes := threeNodes(a)
		start := a.documented(page, "adopt.conf") + a.documented(page, "quorate doctor")
		for name, n := range nodes {
			n.write(n.dir+"/config.yaml", a.documented(page, "etcd-data-dir:", "name: a", "name: "+name, "s3://my-bucket?region=eu-central-1", a.dir+"/store"))
			n.sh("cp -r config.yaml " + a.dir + "/keys /etc/quorate/; chown 999:999 /var/lib/etcd\n" + start)
		}
		a.statusSays("voters 3/3 healthy")
		for _, name := range []string{"a", "b", "c"} { // a would see the others' new processes
			nodes[name].sh(a.documented(page, "--etcd-servers"))
		}
		a.noWriteFails("adoption", hosts, func() {
			for range nodes {
				a.statusSays("^[abc] +voter .*not started by quorate")
				name := a.sh("awk '/^[abc] +voter .*not started by quorate/ {print $1; exit}' status.log")
				nodes[name].sh(a.documented(page, "etcd.yaml.adopted"))
				a.until("quorate status >status.log; ! grep '^" + name + " .*not started by quorate' status.log")
			}
		})
		a.noWriteFails("rolling restart", hosts, func() { a.sh(a.documented(page, "quorate roll", "roll", "roll --yes")) })
		a.makeExternal()

		a.noWriteFails("replacement", hosts[:2], func() {
			nodes["c"].sh(a.documented(page, "kubeadm reset"))
			a.sh("kill -9 " + nodes["c"].pid + "\n" + a.documented(page, "print-join-command"))
			c := a.machine("c", hosts[2])
			c.sh("cp ../node.tar ../join-command .\n" + a.documented(page, "phase certs") + start)
			c.statusSays("voters 3/3 healthy")
			c.sh(strings.TrimSpace(a.documented(page, "--control-plane")) + joinFlags)
			c.until("kubectl --server https://10.0.0.3:6443 label --overwrite configmap marker by=c")
			c.sh("grep 10.0.0.2:2379 /etc/kubernetes/manifests/kube-apiserver.yaml; test ! -e /etc/kubernetes/manifests/etcd.yaml")
			nodes["c"] = c
		})

		a.sh(`quorate pause --for 1h --reason "leaving quorate"; cp /etc/kubernetes/etcd.yaml.adopted .`)
		nodes["c"].sh(`sed 's/10\.0\.0\.1/10.0.0.3/g; s/=a\b/=c/' ../etcd.yaml.adopted >/etc/kubernetes/etcd.yaml.adopted`)
		for _, n := range nodes {
			n.sh(a.documented(page, "endpoint health"))
		}
		a.until("! pidof quorate")
		a.serves()
	})
}
