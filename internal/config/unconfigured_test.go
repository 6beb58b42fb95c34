package config

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// TestUnconfigured pastes the advice into the file, and then loses the data directory.
func TestUnconfigured(t *testing.T) {
	for _, host := range []string{"localhost", "[::1]"} {
		dir := t.TempDir()
		path, text := filepath.Join(dir, "config.yaml"), "data-dir: "+dir+"\n"
		load := func() Config {
			t.Helper()
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			c, err := Load(path)
			if err != nil {
				t.Fatal(err)
			}
			return c.Filled(t.Context())
		}
		f := Found{Peers: "007=https://" + host + ":12380"}
		f.PID, f.Name, f.DataDir, f.PeerURL, f.Endpoint = 1, "007", "/srv/etcd #1", "https://"+host+":12380", "https://"+host+":12379"
		f.Client, f.Peer = tlsfiles.Files{Cert: "/c", Key: "/k", CA: "/ca", ClientCertAuth: true}, tlsfiles.Files{Cert: "/pc", Key: "/pk"}
		if err := f.Write(dir); err != nil {
			t.Fatal(err)
		}
		adopted := load()
		warning := adopted.Unconfigured()
		if warning == nil || !strings.Contains(warning.Error(), " to "+path) {
			t.Fatalf("%s: the warning is %v", host, warning)
		}
		for _, line := range regexp.MustCompile("`(.*?)`").FindAllStringSubmatch(warning.Error(), -1) {
			text += line[1] + "\n"
		}
		if err := load().Unconfigured(); err != nil {
			t.Errorf("%s: after the advice: %v", host, err)
		}
		if err := os.Remove(filepath.Join(dir, foundFile)); err != nil {
			t.Fatal(err)
		}
		member := func(c Config) [9]any {
			return [9]any{c.Peers, c.Name, c.Host, c.ListenHost, c.ClientPort, c.PeerPort, c.EtcdDataDir, c.Files(), c.PeerFiles()}
		}
		if got, want := member(load()), member(adopted); got != want {
			t.Errorf("after the loss, with\n%s\ngot  %v\nwant %v", text, got, want)
		}
	}
}

func TestUnconfiguredWithoutAFile(t *testing.T) {
	f := Found{Peers: "a=http://127.0.0.1:2380"}
	f.PeerURL, f.Endpoint = "http://127.0.0.1:2380", "http://127.0.0.1:2379"
	var c Config
	const want = "add `--peers=a=http://127.0.0.1:2380` to the command line"
	if err := c.WithFound(f).Unconfigured(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
	if c.BackupOnly = true; c.WithFound(f).Unconfigured() != nil {
		t.Errorf("with backup-only: %v", c.WithFound(f).Unconfigured())
	}
}
