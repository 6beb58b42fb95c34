package store_test

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/store"
)

// lister lists the keys 1 to 9 in each provider's format. Its first page is empty, and the others have two keys.
type lister struct{ ignoresStart, unordered bool }

func (l lister) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	from := cmp.Or(q.Get("continuation-token"), q.Get("pageToken"), q.Get("marker"))
	next := cmp.Or(q.Get("startOffset"), q.Get("startFrom"), q.Get("start-after")+"!")
	if l.ignoresStart {
		next = "!"
	}
	var keys []string
	if from != "" {
		for n := 1; n <= 9; n++ {
			if key := fmt.Sprint(q.Get("prefix"), n); key >= from {
				keys = append(keys, key)
			}
		}
		if next = ""; len(keys) > 2 {
			keys, next = keys[:2], keys[2]
		}
	}
	if l.unordered {
		slices.Reverse(keys)
	}
	page, item, between := `{"items":[%s],"nextPageToken":%q}`, `{"name":%q}`, ","
	if q.Has("list-type") {
		page, between = "<ListBucketResult>%s<NextContinuationToken>%s</NextContinuationToken></ListBucketResult>", ""
		item = "<Contents><Key>%s</Key><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
	} else if q.Has("comp") {
		page, between = "<EnumerationResults><Blobs>%s</Blobs><NextMarker>%s</NextMarker></EnumerationResults>", ""
		item = "<Blob><Name>%s</Name><Properties><Last-Modified>Thu, 01 Jan 2026 00:00:00 GMT</Last-Modified><Content-Length>1</Content-Length></Properties></Blob>"
	}
	for i, key := range keys {
		keys[i] = fmt.Sprintf(item, key)
	}
	fmt.Fprintf(w, page, strings.Join(keys, between), next)
}

func wantListed(t *testing.T, s *store.Store, after string, limit int, want string) {
	t.Helper()
	found, err := s.ListFrom(t.Context(), "", after, limit)
	var keys []string
	for _, o := range found {
		keys = append(keys, o.Key)
	}
	if err != nil || strings.Join(keys, " ") != want {
		t.Errorf("%s: %d after %q: %q, %v; want %q", s, limit, after, keys, err, want)
	}
}

func TestServersSkip(t *testing.T) {
	for _, url := range providers(t, lister{}) {
		wantListed(t, fresh(t, url), "3", 4, "4 5 6 7")
		wantListed(t, fresh(t, url), "6", 10, "7 8 9")
	}
}

func TestServersThatCannotSeek(t *testing.T) {
	for h, cannot := range map[http.Handler]bool{
		lister{ignoresStart: true}: true, lister{unordered: true}: true, answer{400, "InvalidArgument", ""}: true, answer{403, "AccessDenied", ""}: false,
	} {
		for provider, url := range providers(t, h) {
			if h == (lister{unordered: true}) && provider == "gs" { // gocloud.dev sorts its pages
				continue
			}
			s := fresh(t, url)
			if _, err := s.ListFrom(t.Context(), "", "6", 2); err == nil || errors.Is(err, store.ErrCannotSeek) != cannot || s.Requests()["list"] > 2 {
				t.Errorf("%s, %+v: %v after %v", provider, h, err, s.Requests())
			}
		}
	}
}

func TestDirectoryListsInKeyOrder(t *testing.T) {
	s := fresh(t, "file://"+t.TempDir())
	keys := []string{"%", "-", ".a", "a-", "a/x", "a0", "z"}
	for _, key := range keys {
		if err := s.Put(t.Context(), key, nil); err != nil {
			t.Fatal(err)
		}
	}
	for n := range 2100 { // more than one pass keeps
		if err := os.Mkdir(filepath.Join(s.Folder(), fmt.Sprint("empty", n)), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for i, after := range keys[:len(keys)-1] {
		wantListed(t, s, after, 1, keys[i+1])
	}
	unmounted := errors.New("not mounted")
	s.Guard(func() error { return unmounted })
	_, listing := s.ListFrom(t.Context(), "", "", 1)
	_, last := s.LastKey(t.Context(), "a/")
	_, reading := s.ReadRange(t.Context(), "z", 0, 1)
	for _, err := range []error{listing, last, reading} {
		if !errors.Is(err, unmounted) {
			t.Errorf("%v, want the guard's error", err)
		}
	}
}
