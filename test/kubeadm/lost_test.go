//go:build integration && long

package kubeadm

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// encryptAtRest edits the static pod, as Kubernetes' own manual says. kubeadm's configuration knows nothing of it.
const encryptAtRest = `mkdir -m 700 /etc/kubernetes/enc
cat >/etc/kubernetes/enc/enc.yaml <<END
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [secrets, configmaps]
    providers:
      - PROVIDER: {keys: [{name: key1, secret: $(head -c 32 /dev/urandom | base64)}]}
      - identity: {}
END
sed -i -e '/^    - kube-apiserver$/a\    - --encryption-provider-config=/etc/kubernetes/enc/enc.yaml' \
  -e '/^    volumeMounts:$/a\    - {name: enc, mountPath: /etc/kubernetes/enc, readOnly: true}' \
  -e '/^  volumes:$/a\  - {name: enc, hostPath: {path: /etc/kubernetes/enc}}' /etc/kubernetes/manifests/kube-apiserver.yaml`

// TestLostControlPlane: the only control plane loses its whole disk. With the bucket, the keys and the
// page, a pod reads its old Secret, the worker is Ready, the old kubeconfig works, and backups continue.
func TestLostControlPlane(t *testing.T) { loseControlPlane(t, "aescbc", "b", "10.0.0.2") }

// TestLostControlPlaneMoves: the new machine has another name and address, to which the endpoint's name now leads.
func TestLostControlPlaneMoves(t *testing.T) { loseControlPlane(t, "secretbox", "d", "10.0.0.4") }

func loseControlPlane(t *testing.T, provider, newName, newAddress string) {
	onNode(t, func(desk *node) {
		desk.prepareDesk()
		old, worker := desk.machine("b", "10.0.0.2"), desk.machine("c", "10.0.0.3")
		old.initBehindName()
		worker.sh(old.sh("kubeadm token create --print-join-command 2>/dev/null") + joinFlags)

		old.printsAsShown(old.follow(setupPage, "backup setup"), old.documented("../README.md", "restore test passed"))

		old.sh(strings.Replace(encryptAtRest, "PROVIDER", provider, 1)) // after the setup, so the agent must notice
		old.until("kubectl create secret generic probe-$RANDOM; quorate etcdctl get --prefix /registry/secrets/default/probe | grep -a k8s:enc:")
		desk.sh(kubectl + "create secret generic db --from-literal password=Xk3vOldSecret; " + kubectl + "get configmaps -A -o json | " + kubectl + "replace -f -")
		old.until("quorate data get /registry/configmaps/kube-system/kubeadm-config --raw | grep -a k8s:enc:")
		old.until("grep 'saving the files.*enc.yaml' agent.log")
		old.backsUp("last")
		const describe = `cd /etc/kubernetes; find enc pki -printf '%p %m\n' -type f -exec cksum {} \; | grep -v 'apiserver\.\|etcd/server\|etcd/peer\|healthcheck' | sort` // kubeadm may issue those again
		had, kubelets := old.sh(describe), desk.sh(kubectl+"get configmap -n kube-system kubelet-config kubeadm-config -o jsonpath='{..data}'")

		desk.sh("kill -9 " + old.pid)
		desk.until("! pidof etcd kube-apiserver quorate; ! ip link show veth" + old.pid)
		desk.pointAPIAt(newAddress)
		plane, moved := desk.machine(newName, newAddress), ""
		if newName != "b" {
			moved = " --initial-cluster " + newName + "=https://" + newAddress + ":2380"
		}
		for _, wrong := range []string{"/var/lib/ectd", "/var/lib/etcd/default"} {
			if said := plane.follow(restorePage, "--to /var/lib/etcd", "--to /var/lib/etcd", "--to "+wrong+moved+" || echo exit code $?"); !strings.Contains(said, "give --to /var/lib/etcd,") || !strings.HasSuffix(said, "exit code 2") {
				t.Fatalf("with --to %s: %s", wrong, said)
			}
		}
		printed := plane.follow(restorePage, "--to /var/lib/etcd", "--to /var/lib/etcd", "--to /var/lib/etcd"+moved)
		t.Log(printed)
		for path := range strings.Lines(plane.sh("find /etc/kubernetes -mindepth 1")) {
			if !strings.Contains(printed, " "+strings.TrimSpace(path)+"\n") {
				t.Errorf("the preview does not list %s", path)
			}
		}
		if strings.Contains(printed, "systemctl") || strings.Contains(printed, "holds no data") {
			t.Error("the restore takes etcd for a service, or doubts its directory")
		}
		steps := plane.documented(restorePage, "kubeadm-restore.yaml")
		for step := range strings.Lines(steps) {
			if !strings.Contains(printed, step) {
				t.Errorf("the restore does not print %s", step)
			}
		}
		t.Log(plane.sh(strings.TrimSpace(steps) + joinFlags))
		if has := plane.sh(describe); has != had {
			t.Errorf("the files were:\n%s\nand are:\n%s", had, has)
		}

		desk.until(kubectl + "get configmap last")
		if now := desk.sh(kubectl + "get configmap -n kube-system kubelet-config kubeadm-config -o jsonpath='{..data}'"); now != kubelets {
			t.Errorf("kubeadm has changed its stored settings from:\n%s\nto:\n%s", kubelets, now)
		}
		desk.until(kubectl + `run reader --image localhost/pause:1 --override-type strategic --overrides '{"spec": {"hostNetwork": true, "automountServiceAccountToken": false,
			"containers": [{"name": "reader", "command": ["/pause", "of-reader"], "envFrom": [{"secretRef": {"name": "db"}}]}]}}'`)
		worker.until("grep -a password=Xk3vOldSecret /proc/$(pgrep -fx '/pause of-reader')/environ")
		desk.until(kubectl + "wait --timeout 4s --for condition=Ready node/c node/" + newName + " pod/reader")

		t.Log(plane.follow(restorePage, "backup setup"))
		plane.backsUp("later")
		plane.statusSays("^backups ok")
	})
}

const kubectl = "kubectl --kubeconfig admin.conf --request-timeout 5s "

// prepareDesk makes this node the operator's own machine, with the bucket and the keys. The control plane is at 10.0.0.2.
func (n *node) prepareDesk() {
	n.sh("for i in 2 3; do ip address del 10.0.0.$i/32 dev cni0; done; ip route add 10.0.0.0/24 dev cni0 src 10.0.0.1")
	n.serveBucket()
	n.sh(n.documented(setupPage, "keygen"))
	n.configure("etcd: {local: {imageTag: " + etcdbin.V36 + "-0}}\n")
	n.pointAPIAt("10.0.0.2")
}

// pointAPIAt changes the name of the controlPlaneEndpoint for every machine.
func (n *node) pointAPIAt(address string) {
	n.sh("printf '%s\\n' '127.0.0.1 localhost' '" + address + " api' >/etc/hosts")
}

// initBehindName makes the machine b a control plane, and leaves its kubeconfig on the desk.
func (n *node) initBehindName() {
	n.sh(`sed 's/10.0.0.1:6443/api:6443/; s/10.0.0.1/10.0.0.2/; s/name: a$/name: b/' ../kubeadm.yaml >kubeadm.yaml
		kubeadm init --config kubeadm.yaml; cp /etc/kubernetes/admin.conf ..`)
}

// follow runs a page's commands with the keys and the credentials.
func (n *node) follow(page, text string, replacements ...string) string {
	n.t.Helper()
	return n.paste(n.documented(page, text, append(replacements, pageStore, s3Store)...))
}

func (n *node) paste(script string) string {
	n.t.Helper()
	return n.sh("cp -r ~/keys .; test -e /etc/quorate/environment || " + n.documented(setupPage, "YOUR_KEY_ID", "YOUR_KEY_ID", accessKey) + "exec 2>&1 <<<y\n" + script)
}

// printsAsShown wants the lines of a page's output, each up to its first digit.
func (n *node) printsAsShown(printed, shown string) {
	n.t.Log(printed)
	for line := range strings.Lines(shown) {
		if start := regexp.MustCompile(`^[^\d…?\n]*`).FindString(strings.Split(line, "can restore")[0]); !strings.Contains(printed, start) {
			n.t.Errorf("the output lacks %q", start)
		}
	}
}

// commandAfter returns the command that follows a text in an output.
func commandAfter(printed, text string) string {
	_, rest, _ := strings.Cut(printed, text)
	return strings.Split(rest, "\n")[1]
}

// TestLostControlPlaneOfThree: all three control plane nodes are lost. Only two have run an agent, the second by the printed command.
func TestLostControlPlaneOfThree(t *testing.T) {
	onNode(t, func(desk *node) {
		desk.prepareDesk()
		names := []string{"b", "c", "d"}
		address := func(i int) string { return fmt.Sprint("10.0.0.", i+2) }
		machines := func() (all []*node) {
			for i, name := range names {
				all = append(all, desk.machine(name, address(i)))
			}
			return all
		}
		old := machines()
		old[0].initBehindName()
		join := old[0].sh("tar -cf ../cas.tar /etc/kubernetes/pki/{ca,sa,front-proxy-ca,etcd/ca}.* 2>/dev/null; kubeadm token create --print-join-command 2>/dev/null")
		for i := 1; i < len(old); i++ {
			old[i].sh("tar -C / -xf ../cas.tar; " + join + " --control-plane --apiserver-advertise-address " + address(i) + joinFlags)
		}
		printed := old[0].follow(setupPage, "backup setup")
		t.Log(printed)
		t.Log(old[1].paste(commandAfter(printed, "and run:")))
		old[0].backsUp("last")
		for _, n := range old {
			desk.sh("kill -9 " + n.pid)
			desk.until("! ip link show veth" + n.pid)
		}
		desk.sh("rm cas.tar")

		planes := machines()
		printed = planes[0].follow(restorePage, "--to /var/lib/etcd")
		t.Log(printed)
		for i := 1; i < len(planes); i++ {
			t.Log(planes[i].paste(commandAfter(printed, "on "+names[i]+":")))
		}
		var all sync.WaitGroup
		for _, n := range planes {
			steps := strings.TrimSpace(n.documented(restorePage, "kubeadm-restore.yaml")) + joinFlags
			all.Go(func() {
				if _, err := n.try(steps); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		for i := range planes {
			desk.until(kubectl + "--server https://" + address(i) + ":6443 label --overwrite configmap last by=" + names[i])
		}
		t.Log(planes[2].follow(restorePage, "backup setup"))
		planes[2].backsUp("later")
		planes[2].statusSays("^backups ok")
	})
}
