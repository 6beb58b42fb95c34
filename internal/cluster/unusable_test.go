package cluster

import "testing"

func TestUnusableNamedIn(t *testing.T) {
	for why, want := range map[string]Version{
		"etcd 3.7.3: unknown flag --x":                     {3, 7, 3},
		"fetching http://10.0.0.1/etcd-v3.7.3.tar.gz: 404": {3, 7, 3},
		"fetching http://10.0.0.1/etcd: 404":               {},
	} {
		if got := UnusableNamedIn(why); got != (Unusable{want, why}) {
			t.Errorf("got %v, want version %v", got, want)
		}
	}
}
