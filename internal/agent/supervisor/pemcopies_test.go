package supervisor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/etcd"
)

func TestPEMCopies(t *testing.T) {
	cert, key := filepath.Join(t.TempDir(), "cert"), filepath.Join(t.TempDir(), "key")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(cert, "\ufefffirst\n")
	write(key, "key\n")
	n := node.New(node.Config{DataDir: t.TempDir(), Etcd: etcd.Config{Client: etcd.TLSFiles{Cert: cert, Key: key}}})
	started := n.Etcd
	if err := New(n, Parts{}).usePEMCopies(&started); err != nil || started.Client.Cert == cert || started.Client.Key != key {
		t.Fatalf("etcd gets %+v: %v", started.Client, err)
	}
	write(cert, "\ufeffrenewed\n")
	write(key, "\ufeffkey\n")
	err := New(node.New(n.Config), Parts{}).renewPEMCopies(true) // a later agent
	if text, _ := os.ReadFile(started.Client.Cert); string(text) != "renewed\n" {
		t.Errorf("etcd reads %q", text)
	}
	if err == nil || !strings.HasPrefix(err.Error(), key+" now has a byte order mark") {
		t.Errorf("a mark in a file that etcd reads itself: %v", err)
	}
}
