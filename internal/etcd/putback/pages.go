package putback

import (
	"cmp"
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// A page of live keys holds about pageBytes, going by the largest value of the page before.
const (
	pageBytes = 4 << 20
	firstPage = 8
	mostPage  = 2000
	// mostCounted is how many keys etcd counts in about the time of one request.
	mostCounted = 10_000
)

// Read reads a range in pages. They need not be of one revision: each key has its own condition.
func Read(ctx context.Context, etcd Etcd, in keytable.Range) keyfile.Keys {
	return pages(ctx, etcd, in, &pb.RangeRequest{}, nil)
}

// ReadKeys is Read without the values.
func ReadKeys(ctx context.Context, etcd Etcd, in keytable.Range) keyfile.Keys {
	return pages(ctx, etcd, in, &pb.RangeRequest{KeysOnly: true}, nil)
}

// pages asks for one prefix at a time. For each page, etcd counts all keys up to the end of the
// request, and its writes wait meanwhile. So a large prefix narrows to the one that a page's keys
// share, and one that has been read widens by a byte. No request goes past one of the stops,
// which are in order and in the range. If they are about a page apart, etcd counts each key once.
func pages(ctx context.Context, etcd Etcd, in keytable.Range, q *pb.RangeRequest, stops []string) keyfile.Keys {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		q.Key, q.Limit = []byte(in.From), firstPage
		for prefix := ""; ; {
			end := keytable.Prefix(prefix).To
			if end == "" || !in.Contains(end) {
				end = in.To
			}
			for len(stops) > 0 && stops[0] <= string(q.Key) {
				stops = stops[1:]
			}
			isStopped := len(stops) > 0 && (end == "" || stops[0] < end)
			if isStopped {
				end = stops[0]
			}
			q.RangeEnd = []byte(cmp.Or(end, "\x00"))
			page, err := retry(ctx, func(ctx context.Context) (*pb.RangeResponse, error) { return etcd.Range(ctx, q) })
			if err != nil {
				yield(nil, err)
				return
			}
			largest := 1
			for _, kv := range page.Kvs {
				q.Key, largest = []byte(string(kv.Key)+"\x00"), max(largest, len(kv.Value))
				if !yield(kv, nil) {
					return
				}
			}
			if len(page.Kvs) > 0 {
				q.Limit = max(1, min(4*q.Limit, mostPage, int64(pageBytes/largest)))
			}
			switch {
			case !page.More && isStopped:
				q.Key = []byte(end)
			case !page.More && end == in.To:
				return
			case !page.More:
				q.Key, prefix = []byte(end), prefix[:len(prefix)-1]
			case page.Count > mostCounted:
				prefix = keytable.CommonPrefix(string(page.Kvs[0].Key), string(page.Kvs[len(page.Kvs)-1].Key))
			}
		}
	}
}

// stopsIn returns the keys at which pages of these keys would end, with room for a few more.
func stopsIn(keys keyfile.Keys) (stops []string, _ error) {
	count := 0
	for kv, err := range keys {
		if err != nil {
			return nil, err
		}
		if count++; count%(mostPage*9/10) == 0 {
			stops = append(stops, string(kv.Key))
		}
	}
	return stops, nil
}
