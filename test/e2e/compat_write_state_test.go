//go:build integration && long

package e2e

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/kubeapi"
)

// awaitFile waits until a file of the rig's directory contains the text.
func (f *fixture) awaitFile(name, text string) {
	f.t.Helper()
	f.eventually(time.Minute, name+" has "+text, func() error {
		raw, err := os.ReadFile(filepath.Join(f.dir, name))
		if err != nil {
			return err
		}
		return containsAll(string(raw), []string{text})
	})
}

// awaitVetoer waits until the epoch's member list says that the member answers claims.
func (f *fixture) awaitVetoer(epoch cluster.Epoch) {
	f.t.Helper()
	f.awaitFile(fmt.Sprintf("store/test/ledger/%010d/checkpoint.json", epoch), "vetoers")
}

// writeVetoed starts a machine that reaches the store but not the member, which its discovery
// calls terminated. The fixture's data directory is that machine's.
func (f *fixture) writeVetoed(to string) {
	a := f.single("vetoed")
	f.writeStates(a, 1)
	f.awaitVetoer(1)
	d, peers := f.machine("d", 21), filepath.Join(f.dir, "wrong-peers.yaml")
	must(f.t, os.WriteFile(peers, []byte(a.peersLine("terminated")+d.peersLine("running")), 0o600))
	d.way = []string{"unshare", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}
	d.start("--peers", "file://"+peers)
	f.awaitFile("d/fence.json", "veto")
	f.packDataDir(d, to)
	a.term()
}

func (f *fixture) writeLost(to string) {
	a, _ := f.loseWrites("lost")
	f.writeStates(a, 1)
	f.packDataDir(a, to)
}

// writeAbandoned is writeLost in a sealed store, by a release that uploads the lost writes.
func (f *fixture) writeAbandoned(to string) {
	f.does("backup", "keygen", filepath.Join(to, "test-keys"))
	f.keys = flagsOfKeys(f.t, filepath.Join(to, "test-keys"))
	f.flags = append(f.flags, f.keys...)
	a, lost := f.loseWrites("abandoned")
	f.states[0].History, lost.History = "1/0", strings.TrimPrefix(f.salvaged(a, 1), "history=")
	f.states = append(f.states, lost)
	f.writeStates(a, 1)
	f.states[2].History = "2/0"
	f.awaitSignedLogEnd()
	f.packDataDir(a, to)
}

// writeVolumes runs a member whose data directory is a mount of its own.
func (f *fixture) writeVolumes(to string) {
	dir := filepath.Join(f.dir, "a")
	must(f.t, os.Mkdir(dir, 0o700))
	must(f.t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=700"))
	f.t.Cleanup(func() { must(f.t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	a := f.single(f.kind)
	f.writeStates(a, 1)
	f.awaitVetoer(1)
	f.awaitFile("store/test/ledger/0000000001/checkpoint.json", dir)
	f.awaitFile("a/volume.json", "file_id")
	f.packDataDir(a, to)
}

// loseWrites has another machine recover without the member's last writes. The member returns,
// quarantines its data, joins epoch 2 and is left as its only member. lost is its last state in epoch 1.
func (f *fixture) loseWrites(kind string) (a *host, lost keyState) {
	a = f.single(kind)
	f.writeStates(a, 1)
	f.awaitVetoer(1)
	a.term()
	a.start("--no-backup-delta")
	f.voters(time.Minute, "a")
	f.writeMany(f.client("a"), "lost/", lostPuts)
	lost = f.keyState(f.client("a"))
	a.crash()

	d := f.machine("d", 21)
	f.listStates("a=terminated", "d")
	d.start()
	f.voters(20*time.Second, "d")
	f.inEpoch(2, "d")
	d.term()
	f.list("a", "d")
	d.start("--size", "2")
	a.start("--size", "2")
	f.voters(time.Minute, "a", "d")
	a.shows("writes_lost")
	f.does("leave", "--yes", d.agentFlag())
	f.voters(time.Minute, "a")
	d.term()
	f.list("a")
	return a, lost
}

// writeTakeover loses the member and its store while the copy lacks a write. The store returns
// after the takeover, and the operator acknowledges that loss.
func (f *fixture) writeTakeover(to string) {
	former, second := filepath.Join(f.dir, "former"), filepath.Join(f.dir, "store")
	must(f.t, os.Mkdir(former, 0o755))
	f.beforeTakeover()
	a := f.single("takeover")
	f.writeStates(a, 1)
	f.awaitVetoer(1)
	a.term()
	must(f.t, os.CopyFS(second+".behind", os.DirFS(second)))
	a.start()
	a.awaitHealthy()
	f.put(f.client("a"), "lost", "with the store")
	f.awaitShipped(f.client("a"))
	a.wipe()
	must(f.t, os.RemoveAll(second))
	must(f.t, os.Rename(second+".behind", second))
	must(f.t, os.Rename(former, former+".away"))

	a.start()
	f.eventually(time.Minute, "the takeover", func() error { return f.succeeds("recover", "--from-copy", "--yes", a.agentFlag()) })
	f.voters(time.Minute, "a")
	f.inEpoch(2, "a")
	must(f.t, os.Rename(former+".away", former))
	a.shows("writes_lost")
	f.does("acknowledge", a.agentFlag())
	f.writeStates(a, 1)
	f.awaitVetoer(2)
	f.awaitFile("former/test/ledger/0000000002/charter.json", "nonce")
	a.awaitHealthy()
	f.packDataDir(a, to)
	must(f.t, os.CopyFS(filepath.Join(to, "former"), os.DirFS(former)))
}

// writeAdopted adopts an etcd that was started by hand, and takes over when that exits.
func (f *fixture) writeAdopted(to string) {
	a := f.machine("a", 11)
	a.addr, f.flags = fixtureHosts["adopted"], append(f.flags, "--size", "1")
	f.list("a")
	stop := a.oldService([]string{}, f.program, "etcd", "--name=a", "--data-dir="+filepath.Join(a.dataDir(), "etcd"),
		"--listen-client-urls="+a.url(2379), "--advertise-client-urls="+a.url(2379), "--listen-peer-urls="+a.url(2380),
		"--initial-advertise-peer-urls="+a.url(2380), "--initial-cluster=a="+a.url(2380), adoptedQuota, adoptedOwnFlag)
	a.start()
	f.voters(time.Minute, "a")
	a.logs("adopt_data")
	stop()
	a.runsEtcdWith(adoptedQuota, adoptedOwnFlag)
	a.awaitHealthy()
	f.writeStates(a, 1)
	f.awaitVetoer(1)
	f.packDataDir(a, to)
}

// writeConfigMaps runs the only pod of a StatefulSet without a store, loses its volume, and starts
// an empty epoch 2. The fixture is the list of ConfigMaps.
func (f *fixture) writeConfigMaps(to string) {
	pod := f.machine("etcd-0", 11)
	api := f.inPod(pod)
	f.store, f.peers = "", "kubernetes://ns/etcd?domain=cluster.local"
	f.flags = append(f.flags, "--size", "1", "--host", "etcd-0.etcd.ns.svc.cluster.local", "--listen-host", pod.addr)
	serves := func(epoch cluster.Epoch) {
		f.voters(time.Minute, pod.name)
		pod.observes("a complete ledger", func(o plan.Observation) bool {
			return o.Ledger.Ready.Value().Epoch == epoch && o.Ledger.Checkpoint.Value().Epoch == epoch
		})
	}
	pod.start()
	serves(1)
	f.does("pause", "--for", "1m", "--reason", "fixture", pod.agentFlag())
	f.does("resume", pod.agentFlag())
	pod.wipe()
	pod.start()
	f.eventually(time.Minute, "the recovery", func() error {
		return f.succeeds("recover", "--lost", pod.name, "--empty", "--yes", pod.agentFlag())
	})
	serves(2)
	pod.term()

	list, indented := httptest.NewRecorder(), &bytes.Buffer{}
	api.ServeHTTP(list, httptest.NewRequest(http.MethodGet, configMapsPath, nil))
	must(f.t, json.Indent(indented, list.Body.Bytes(), "", "  "))
	must(f.t, os.WriteFile(filepath.Join(to, "configmaps.json"), append(indented.Bytes(), '\n'), 0o644))
}

// inPod gives the host's agent a stand-in for the API server, and in a mount namespace a service
// account for it. The agent has no name server.
func (f *fixture) inPod(h *host) *kubeapi.Server {
	api := kubeapi.Start(f.t.(*testing.T))
	api.Set("/apis/apps/v1/namespaces/ns/statefulsets/etcd",
		`{"metadata": {"name": "etcd", "resourceVersion": "1"}, "spec": {"replicas": 1, "serviceName": "etcd", "podManagementPolicy": "Parallel"}}`)
	api.Set("/api/v1/namespaces/ns/pods/"+h.name, fmt.Sprintf(`{"metadata": {"name": %q}, "status": {"podIP": %q}}`, h.name, h.addr))
	server := httptest.NewTLSServer(api)
	f.t.Cleanup(server.Close)
	run := f.t.TempDir()
	account := filepath.Join(run, "secrets/kubernetes.io/serviceaccount")
	must(f.t, os.MkdirAll(account, 0o755))
	must(f.t, os.WriteFile(filepath.Join(account, "token"), []byte("unchecked"), 0o600))
	must(f.t, os.WriteFile(filepath.Join(account, "ca.crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o644))
	addr, port, _ := strings.Cut(server.Listener.Addr().String(), ":")
	h.way = []string{"env", "KUBERNETES_SERVICE_HOST=" + addr, "KUBERNETES_SERVICE_PORT=" + port, "unshare", "--mount", "sh", "-c",
		`mount --bind /dev/null /etc/resolv.conf && mount --bind "$0" /var/run && exec "$@"`, run}
	return api
}
