package unit

import (
	"slices"
	"strings"
	"testing"
)

func TestInstalledAccess(t *testing.T) {
	u := ParseInstalled("LoadState=loaded\n" + Hardening("/var/lib/quorate", "-/srv/b", `"/my disk"`, "-/home/q", "/var/lib/state") +
		"StateDirectory=state\nReadOnlyPaths=/srv/b/old\nInaccessiblePaths=-/secret\nBindPaths=/mnt:/tmp/bound:rbind\n")
	links := strings.NewReplacer("/var/lib/quorate/link", "/data").Replace
	for file, want := range map[string]Access{
		"/var/lib/quorate": Writable, "/srv/b/x": Writable, "/my disk/x": Writable, "/var/lib/state/x": Writable, "/tmp/bound/x": Writable,
		"/var/lib/etcd": ReadOnly, "/var/lib/quorate2": ReadOnly, "/var/lib/quorate/link": ReadOnly, "/srv/b/old/x": ReadOnly,
		"/home/q/x": Hidden, "/root/key": Hidden, "/var/tmp/x": Hidden, "/secret/x": Hidden,
	} {
		if got, by := u.AccessTo(file, links); got != want {
			t.Errorf("%s: got %d by %s, want %d", file, got, by, want)
		}
		if got, _ := ParseInstalled("LoadState=not-found\nPrivateTmp=yes").AccessTo(file, links); got != Writable {
			t.Errorf("%s: got %d without a service", file, got)
		}
	}
	if got := u.Required(); !slices.Equal(got, []string{"/var/lib/quorate", "/my disk"}) {
		t.Errorf("required: %q", got)
	}
}

func TestInstalledCapabilities(t *testing.T) {
	const override, search, ptrace = 1 << 1, 1 << 2, 1 << 19
	u := Installed{"CapabilityBoundingSet": "cap_dac_read_search cap_sys_ptrace", "AmbientCapabilities": "cap_dac_override cap_sys_ptrace"}
	if root, other := u.Capabilities(0), u.Capabilities(1); root&(override|search|ptrace) != search|ptrace || other != ptrace {
		t.Errorf("root has %b, another user %b", root, other)
	}
}
