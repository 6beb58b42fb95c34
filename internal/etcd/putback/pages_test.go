package putback

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"pgregory.net/rapid"

	"github.com/quorate/quorate/internal/etcd/keytable"
)

// counting answers ranges as etcd does, which walks all of a range for Count, whatever the limit.
type counting struct {
	Etcd
	keys             []string // in order
	value            []byte
	weight           int64 // of a key in Count
	requests, walked int
}

func (c *counting) Range(_ context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	from, _ := slices.BinarySearch(c.keys, string(q.Key))
	to, _ := slices.BinarySearch(c.keys, string(q.RangeEnd))
	if string(q.RangeEnd) == "\x00" {
		to = len(c.keys)
	}
	found := c.keys[from:max(from, to)]
	c.requests, c.walked = c.requests+1, c.walked+len(found)
	page := &pb.RangeResponse{Count: int64(len(found)) * c.weight, More: int64(len(found)) > q.Limit}
	for _, key := range found[:min(int64(len(found)), q.Limit)] {
		page.Kvs = append(page.Kvs, &mvccpb.KeyValue{Key: []byte(key), Value: c.value})
	}
	return page, nil
}

func (c *counting) read(in keytable.Range, stops ...string) (keys []string) {
	for kv := range pages(context.Background(), c, in, &pb.RangeRequest{}, stops) {
		keys = append(keys, string(kv.GetKey()))
	}
	return keys
}

func TestPagesHoldEachKeyOnce(t *testing.T) {
	large := make([]byte, pageBytes)
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.Map(rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 'b', 0xff}), 1, 4), func(b []byte) string { return string(b) })
		keys := slices.Compact(slices.Sorted(slices.Values(rapid.SliceOfN(text, 20, 200).Draw(t, "keys"))))
		in := keytable.Range{From: text.Draw(t, "from"), To: rapid.SampledFrom([]string{"", "a", "a\xffb", "b\x00", "\xff\xff"}).Draw(t, "to")}
		etcd := &counting{keys: keys, weight: 1 << 20, value: large[:pageBytes/rapid.IntRange(1, 5).Draw(t, "keys in a page")]}
		isOutside := func(key string) bool { return !in.Contains(key) }
		stops := slices.DeleteFunc(slices.Sorted(slices.Values(rapid.SliceOfN(text, 0, 20).Draw(t, "stops"))), isOutside)
		if got, want := etcd.read(in, stops...), slices.DeleteFunc(slices.Clone(keys), isOutside); !slices.Equal(got, want) {
			t.Fatalf("read %q, want %q", got, want)
		}
	})
}

func TestPagesDoNotCountTheRestAgainAndAgain(t *testing.T) {
	const keys = 400_000
	random := rand.New(rand.NewPCG(1, 1))
	for name, key := range map[string]func(i int) string{
		"numbered": func(i int) string { return fmt.Sprint("k/", i) },
		"random":   func(int) string { return fmt.Sprintf("k/%016x", random.Uint64()) },
		"grouped":  func(i int) string { return fmt.Sprintf("k/team-%d/a-rather-long-name-%d", i/3000, i) },
	} {
		etcd := &counting{weight: 1}
		for i := range keys {
			etcd.keys = append(etcd.keys, key(i))
		}
		slices.Sort(etcd.keys)
		if got := etcd.read(keytable.Prefix("k/")); !slices.Equal(got, etcd.keys) || etcd.walked > 20*keys || etcd.requests > keys/100 {
			t.Errorf("%s: %d keys took %d requests, for which etcd walked each key %d times", name, len(got), etcd.requests, etcd.walked/keys)
		}
		etcd.requests, etcd.walked = 0, 0
		var wanted []*mvccpb.KeyValue
		for _, key := range etcd.keys {
			if random.IntN(100) > 0 {
				wanted = append(wanted, &mvccpb.KeyValue{Key: []byte(key)})
			}
		}
		p, err := Prepare(t.Context(), etcd, Request{Prefix: "k/"}, stream(wanted), t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		if p.Unchanged != int64(len(wanted)) || p.Unchanged+p.Deleted != keys || etcd.walked > keys*11/10 || etcd.requests > keys/1000 {
			t.Errorf("%s: a plan with %+v took %d requests, for which etcd walked %d keys", name, p.Counts, etcd.requests, etcd.walked)
		}
	}
}
