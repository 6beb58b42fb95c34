//go:build integration

package bundle

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/deploy/unit"
	"github.com/quorate/quorate/internal/testutil/systemdtest"
)

// TestSSHUnit: the service that `ssh deploy` writes.
func TestSSHUnit(t *testing.T) {
	t.Parallel()
	d := Deployment{Spec: Spec{}}
	d.Spec.Etcd, d.Spec.DataDir, d.Spec.Store, d.Spec.BackupCopy = "built-in", "/var/lib/quorate", "file:///srv/store", "file:///mnt/copy?prefix=p"
	text := d.unit()
	systemdtest.Verify(t, text, "/opt/quorate/current/quorate")
	for _, want := range []string{"# written by quorate ssh deploy", "ReadWritePaths=/var/lib/quorate -/srv/store -/mnt/copy\n", "KillMode=process\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %s in\n%s", want, text)
		}
	}
	apart := d
	apart.Spec.EtcdDataDir = "/mnt/etcd/"
	if want := "RequiresMountsFor=/var/lib/quorate /mnt/etcd\n"; !strings.Contains(apart.unit(), want) {
		t.Errorf("want %s in\n%s", want, apart.unit())
	}
	for etcd, want := range map[string]bool{"built-in": false, "/usr/bin/etcd": true} {
		d.Spec.Etcd = etcd
		if got := strings.Contains(d.unit(), "\n"+unit.HoldsClients); got != want {
			t.Errorf("--etcd %s: the agent may hold its clients: %t", etcd, got)
		}
	}
}
