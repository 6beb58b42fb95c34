package cluster

import "testing"

// places are all small ones of two clusters, with and without what earlier releases leave out.
func places() (all []Place) {
	for _, identity := range []string{"x", "y"} {
		for takeovers := range uint64(3) {
			for epoch := Epoch(1); epoch <= 3; epoch++ {
				for _, nonce := range []string{"a", "b"} {
					for _, previous := range []string{"", "a", "b"} {
						all = append(all, Place{identity, takeovers, epoch, nonce, previous})
					}
				}
			}
		}
	}
	return all
}

func TestOrderIsTransitive(t *testing.T) {
	all := places()
	reverse := map[Order]Order{Same: Same, Earlier: Later, Overtaken: Later, Rival: Rival, AnotherCluster: AnotherCluster}
	for _, p := range all {
		for _, q := range all {
			pq, qp := p.Compare(q), q.Compare(p)
			if pq == Later && qp != Earlier && qp != Overtaken || pq != Later && qp != reverse[pq] {
				t.Fatalf("%v is %s to %v, which is %s to it", p, pq, q, qp)
			}
			for _, r := range all {
				if pq == Later && q.Compare(r) == Later && p.Compare(r) != Later {
					t.Fatalf("%v is later than %v, and that than %v, but the first is %s to the last", p, q, r, p.Compare(r))
				}
			}
		}
	}
}

func TestOrder(t *testing.T) {
	first := Charter{Epoch: 1, Nonce: "x"}
	second := Charter{Epoch: 2, Nonce: "a", Lineage: "x", Previous: "x"}
	for name, c := range map[string]struct {
		p, q Charter
		want Order
	}{
		"itself":                          {second, second, Same},
		"a recovery":                      {first, second, Earlier},
		"a record without lineage":        {first, Charter{Epoch: 2, Nonce: "a"}, Earlier},
		"a namesake":                      {first, Charter{Epoch: 2, Nonce: "a", Lineage: "y"}, AnotherCluster},
		"a drill's epoch":                 {second, Charter{Epoch: 2, Nonce: "b", Lineage: "x"}, Rival},
		"its successor":                   {second, Charter{Epoch: 3, Nonce: "c", Lineage: "x", Previous: "b"}, Rival},
		"a takeover":                      {second, Charter{Epoch: 2, Nonce: "b", Lineage: "x", Takeovers: 1}, Overtaken},
		"an epoch after that":             {second, Charter{Epoch: 3, Nonce: "c", Lineage: "x", Previous: "b", Takeovers: 1}, Earlier},
		"a stand-in for a lost record":    {second, Charter{Epoch: 2, Nonce: "x", Lineage: "x", Seed: Seed{Kind: SeedLost}}, Same},
		"a ledger that lost its identity": {second, Charter{Epoch: 1, Nonce: UnknownIdentity, Seed: Seed{Kind: SeedLost}}, Later},
	} {
		if got := c.p.Place().Compare(c.q.Place()); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestUnmounted(t *testing.T) {
	on := func(path, mount, inner string, separate bool) Volume {
		return Volume{Path: path, Mount: mount, Inner: inner, Separate: separate}
	}
	device, inContainer := on("/data/etcd", "/data", "/etcd", false), on("/data/etcd", "/data", "/q/etcd", false)
	for name, c := range map[string]struct {
		was, now Volume
		want     bool
	}{
		"it is mounted":                   {device, device, false},
		"it is not":                       {device, on("/data/etcd", "/", "/data/etcd", false), true},
		"nor behind a container's":        {inContainer, on("/data/etcd", "/data", "/mnt/q/etcd", false), true},
		"another named volume":            {on("/data/etcd", "/data", "/volumes/1/etcd", false), on("/data/etcd", "/data", "/volumes/2/etcd", false), false},
		"a volume of its own":             {device, on("/data/etcd", "/data/etcd", "/", false), false},
		"another directory":               {device, on("/var/etcd", "/", "/var/etcd", false), false},
		"a service's sandbox has gone":    {on("/var/q", "/var/q", "/var/q", false), on("/var/q", "/", "/var/q", false), false},
		"the mounts are unread":           {device, Volume{}, false},
		"a subvolume, in a sandbox":       {on("/var/q", "/var/q", "/@q", false), on("/var/q", "/var/q", "/@/var/q", false), true},
		"a bind mount, in a container":    {on("/var/q", "/var/q", "/vol", false), on("/var/q", "/var/q", "/var/q", false), true},
		"a disk with the same paths":      {on("/var/q", "/var/q", "/var/q", true), on("/var/q", "/", "/var/q", false), true},
		"that disk is mounted":            {on("/var/q", "/var/q", "/var/q", true), on("/var/q", "/var/q", "/var/q", true), false},
		"the agent is in a container now": {on("/data/etcd", "/data", "/etcd", true), device, false},
		"it never had one":                {on("/q", "/", "/q", false), on("/q", "/", "/@/q", false), false},
	} {
		if got := c.was.UnmountedAt(c.now); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
