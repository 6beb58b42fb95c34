package cluster

import "testing"

func TestSameURL(t *testing.T) {
	for _, row := range []struct {
		a, b string
		same bool
	}{
		{"http://a:2380", "http://a:2380", true},
		{"http://Node1.example.org:2380", "http://node1.example.org.:2380", true}, // etcd keeps what somebody once wrote
		{"http://a:2380", "http://b:2380", false},
		{"http://a:2380", "http://a:2381", false},
		{"http://a:2380", "https://a:2380", true}, // a member keeps its identity when it converts to TLS
		{"unix://a:2380", "http://a:2380", false},
		{"http://10.0.0.1:2380", "http://10.0.0.11:2380", false},
		{"", "http://a:2380", false},
	} {
		if got := SameURL(row.a, row.b); got != row.same || got != SameURL(row.b, row.a) {
			t.Errorf("%s, %s: %v", row.a, row.b, got)
		}
	}
}
