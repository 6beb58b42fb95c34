package top

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
)

func put(bytes int64) Load { return One("put", Counts{Requests: 1, BytesIn: bytes}) }

func TestMergeAddsUpMembers(t *testing.T) {
	member := func(name string, took time.Duration) Local {
		return Local{Member: Member{Name: name}, Total: Total{put(50), Held{Watches: 1}}, Slowest: []Request{{Duration: took}},
			Clients: []ClientLoad{{Client: Client{Address: name}, Load: put(30)}, {Client{Address: "spread"}, put(20), Held{Watches: 1}}}}
	}
	v := Merge("c", time.Now(), []Local{member("a", 1), Missing(ExternalEtcd, "why"), member("b", 2)})
	got := fmt.Sprintln(v.Clients[0].Client, v.Clients[0].Bytes(), v.Clients[0].Watches, v.Total.Bytes(), v.Slowest[0].Member, v.Members[0].Bytes(), v.Members[1].Unavailable)
	if want := "spread 40 2 100 b 50 external-etcd\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIdleLeakersAreListed(t *testing.T) {
	rows := []ClientLoad{{Client: Client{Address: "watches"}, Held: Held{Watches: 9}}, {Client: Client{Address: "leases"}, Held: Held{Leases: 9}}}
	for i := range 500 {
		rows = append(rows, ClientLoad{Client: Client{Address: fmt.Sprint(i)}, Load: put(100)})
	}
	got := Merge("c", time.Now(), []Local{{Clients: rows}}).Clients
	if len(got) != listed+2 || got[listed].Leases != 9 || got[listed+1].Watches != 9 {
		t.Errorf("%+v", got)
	}
}

func TestPrefixesDoNotOverlap(t *testing.T) {
	many := One("put", Counts{Requests: 1000, BytesIn: 1000})
	var got []string
	for _, p := range prefixes([]Group{{"a/", "", many}, {"a/", "a/large/", put(600)}, {"a/", "a/tiny/", put(1)}, {"b/", "", put(5)}, {"b/", "b/all/", put(5)}, {"c/", "c/only/", put(2)}}) {
		got = append(got, fmt.Sprint(p.Prefix, p.Bytes()))
	}
	if want := "a/large/600 a/400 b/all/5 c/only/2"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEmptyViewHasNoNull(t *testing.T) {
	v := Merge("c", time.Now(), nil)
	if raw, _ := json.Marshal([]View{v, v.WithoutKeys()}); strings.Contains(string(raw), "null") {
		t.Errorf("%s", raw)
	}
}
