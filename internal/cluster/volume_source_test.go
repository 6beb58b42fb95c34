package cluster

import "testing"

func TestBindMountFromAnotherPlace(t *testing.T) {
	was := Volume{Path: "/data/etcd", Mount: "/data", Inner: "/q/etcd", Source: "/srv/old", Separate: true}
	for inner, want := range map[string]bool{"/srv/old/q/etcd": true, "/@/srv/old/q/etcd": true, "/srv/new/q/etcd": false, "/srv/older/q/etcd": false} {
		if got := was.UnmountedAt(Volume{Path: was.Path, Mount: was.Mount, Inner: inner, Source: "/"}); got != want {
			t.Errorf("%s counts as not mounted: %t", inner, got)
		}
	}
}
