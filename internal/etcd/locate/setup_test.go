package locate

import (
	"slices"
	"testing"

	"github.com/prometheus/procfs"
)

func TestUnitOf(t *testing.T) {
	for _, c := range []struct {
		group  string
		parent int
		want   string
	}{
		{"/system.slice/etcd.service", 1, "etcd.service"},
		{"/system.slice/dcs.service", 1, "dcs.service"},
		{"/system.slice/etcd-member.service", 700, "etcd-member.service"}, // through a script
		{"/system.slice/ssh.service", 700, ""},
		{"/system.slice/docker-1f2e.scope", 700, ""},
		{"/user.slice/user-1000.slice/user@1000.service/app.slice/etcd.service", 700, ""},
	} {
		if got := unitOf(c.group, c.parent); got != c.want {
			t.Errorf("%s: %q, want %q", c.group, got, c.want)
		}
	}
}

func TestVolumeBehindAContainersDirectory(t *testing.T) {
	theirs := []*procfs.MountInfo{{MountPoint: "/", Root: "/", MajorMinorVer: "0:50"}, {MountPoint: "/bitnami", Root: "/volumes/etcd/_data", MajorMinorVer: "8:2"}}
	ours := []*procfs.MountInfo{{MountPoint: "/", Root: "/", MajorMinorVer: "8:1"}, {MountPoint: "/var/lib/docker", Root: "/", MajorMinorVer: "8:2"},
		{MountPoint: "/var/lib/docker/merged", Root: "/", MajorMinorVer: "0:50"}}
	for inside, want := range map[string][]string{"/bitnami/data": {"/var/lib/docker/volumes/etcd/_data/data"}, "/default.etcd": nil} {
		if got := mountedAt(inside, theirs, ours); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", inside, got, want)
		}
	}
}
