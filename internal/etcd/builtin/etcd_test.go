package builtin

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/testutil/process"
)

// TestEveryEtcdFlagKeepsTheGate: an etcd of a newer module may have flags that we
// do not know; with one of these it would silently have no gate.
func TestEveryEtcdFlagKeepsTheGate(t *testing.T) {
	help, err := exec.Command(os.Args[0], "etcd", "--help").CombinedOutput()
	must(t, err)
	fs, _, _ := etcdFlags(embed.NewConfig())
	known := 0
	for _, m := range regexp.MustCompile(`(?m)^ +--([a-z0-9-]+)`).FindAllStringSubmatch(string(help), -1) {
		switch name := m[1]; {
		case fs.Lookup(name) != nil:
			known++
		case !slices.Contains([]string{"version", "discovery", "discovery-proxy", "discovery-fallback", "v2-deprecation"}, name):
			t.Errorf("--%s is etcd's, and we do not know it", name)
		}
	}
	if known < 80 {
		t.Errorf("%d flags found in etcd's help", known)
	}
}

// TestEtcdConfig: flags, variables and a file come out as etcd takes them.
func TestEtcdConfig(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("ETCD_SNAPSHOT_COUNT", "123")
	cfg, ok := etcdConfigOf([]string{"--name=n", "--data-dir=" + dir, "--listen-client-urls=http://127.0.0.1:1", "--advertise-client-urls=http://127.0.0.1:1",
		"--listen-peer-urls=http://127.0.0.1:2", "--initial-advertise-peer-urls=http://127.0.0.1:2", "--initial-cluster=n=http://127.0.0.1:2",
		"--initial-cluster-state=existing", "--log-outputs=stdout", "--max-concurrent-streams=77", "--cors=http://a:80", "--host-whitelist=b"})
	switch {
	case !ok:
		t.Fatal("not taken")
	case cfg.SnapshotCount != 123, cfg.ClusterState != "existing", cfg.ListenClientUrls[0].Host != "127.0.0.1:1", cfg.AdvertisePeerUrls[0].Host != "127.0.0.1:2",
		cfg.MaxConcurrentStreams != 77, len(cfg.CORS) != 1, len(cfg.HostWhitelist) != 1, cfg.InitialCluster != "n=http://127.0.0.1:2", cfg.LogOutputs[0] != "stdout":
		t.Errorf("%+v", cfg)
	}
	file := filepath.Join(dir, "etcd.yaml")
	must(t, os.WriteFile(file, []byte("name: f\ndata-dir: "+dir+"\n"), 0o600))
	if cfg, ok := etcdConfigOf([]string{"--config-file=" + file}); !ok || cfg.Name != "f" {
		t.Errorf("of a file: %+v, %t", cfg, ok)
	}
}

// TestSubcommands: the gateway and the gRPC proxy pass requests on to a member.
func TestSubcommands(t *testing.T) {
	peer := "http://" + process.FreeAddr(t)
	m := startMember(t, "a", peer, "a="+peer, "new")
	want := m.awaitStatus(t).MemberID
	for command, flags := range map[string][]string{"gateway": nil, "grpc-proxy": {"--data-dir", t.TempDir()}} {
		address := process.FreeAddr(t)
		process.Start(t, os.Args[0], append([]string{"etcd", command, "start", "--endpoints", m.url, "--listen-addr", address}, flags...)...)
		through := member{Client: etcd.Dial("http://"+address, etcd.TLSFiles{}, etcd.Credentials{})}
		t.Cleanup(through.Close)
		if got := through.awaitStatus(t).MemberID; got != want {
			t.Errorf("%s reaches member %s, want %s", command, got, want)
		}
	}
}
