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
	device, inContainer := Volume{"/data/etcd", "/data", "/etcd"}, Volume{"/data/etcd", "/data", "/q/etcd"}
	for name, c := range map[string]struct {
		was, now Volume
		want     bool
	}{
		"it is mounted":                {device, device, false},
		"it is not":                    {device, Volume{"/data/etcd", "/", "/data/etcd"}, true},
		"nor behind a container's":     {inContainer, Volume{"/data/etcd", "/data", "/mnt/q/etcd"}, true},
		"another named volume":         {Volume{"/data/etcd", "/data", "/volumes/1/etcd"}, Volume{"/data/etcd", "/data", "/volumes/2/etcd"}, false},
		"a volume of its own":          {device, Volume{"/data/etcd", "/data/etcd", "/"}, false},
		"another directory":            {device, Volume{"/var/etcd", "/", "/var/etcd"}, false},
		"a service's sandbox has gone": {Volume{"/var/q", "/var/q", "/var/q"}, Volume{"/var/q", "/", "/var/q"}, false},
		"the mounts are unread":        {device, Volume{}, false},
		"it never had one":             {Volume{"/q", "/", "/q"}, Volume{"/q", "/", "/@/q"}, false},
	} {
		if got := c.was.UnmountedAt(c.now); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
