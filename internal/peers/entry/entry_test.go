package entry

import (
	"strings"
	"testing"
)

// TestHost: one host is one text, however it was written, for URLs are compared.
func TestHost(t *testing.T) {
	for raw, want := range map[string]string{
		"b.example.org":     "b.example.org",
		"Node1.Example.org": "node1.example.org",
		"b.example.org.":    "b.example.org", // a second dot would follow in its SRV records
		"[2001:DB8::0:1]":   "2001:db8::1",
		"::ffff:10.0.0.1":   "10.0.0.1",
	} {
		if got, err := Host(raw); got != want || err != nil {
			t.Errorf("%s: %q, %v, want %q", raw, got, err, want)
		}
	}
}

func TestCheckName(t *testing.T) {
	for name, valid := range map[string]bool{
		"a.b_c-1": true, "zürich": true, "zu\u0308rich": true, "東京1": true, strings.Repeat("ü", 36): true, strings.Repeat("a", 253): true,
		"": false, "-a": false, "a b": false, "a,b": false, "a=b": false, "a/b": false, "a\xff": false, "a\u202e": false, strings.Repeat("ü", 37): false,
		strings.Repeat("a", 254): false,
	} {
		if err := CheckName(name); (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}
