package store_test

import (
	"bytes"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/faultys3"
	"github.com/quorate/quorate/internal/testutil/storetest"
)

func TestRangesOfEveryProvider(t *testing.T) {
	for _, server := range []string{"obeys", "ignores"} {
		for provider, url := range providers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if azure := r.Header.Get("x-ms-range"); server == "ignores" {
				r.Header.Del("Range")
			} else if azure != "" {
				r.Header.Set("Range", azure)
			}
			http.ServeContent(w, r, "", time.Unix(1e9, 0), strings.NewReader(storetest.Digits))
		})) {
			t.Run(provider+" "+server, func(t *testing.T) { storetest.WantRanges(t, fresh(t, url), "key") })
		}
	}
}

func zeros(n int64) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(make([]byte, n)), 0, n)
}

func TestS3SectionAndDeleteAreOneRequestEach(t *testing.T) {
	var requests atomic.Int64
	url := providers(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		io.Copy(io.Discard, r.Body)
		const sse = "X-Amz-Server-Side-Encryption"
		if r.Method != http.MethodDelete && (r.Header.Get(sse) != "aws:kms" || r.Header.Get(sse+"-Aws-Kms-Key-Id") != "k") {
			t.Errorf("%s without the URL's encryption", r.Method)
		}
	}))["s3"]
	s, file := fresh(t, url+"?ssetype=aws:kms&kmskeyid=k"), zeros(32<<20)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := s.UploadSection(t.Context(), "key", file)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; err != nil || used > 4<<20 {
		t.Errorf("%v, and %d bytes allocated", err, used)
	}
	if err := s.Delete(t.Context(), "key"); err != nil || requests.Load() != 2 {
		t.Errorf("%v after %d requests", err, requests.Load())
	}
}

// A proxy's limit that lets snapshots pass must let packs pass too.
func TestSectionBehindABodyLimit(t *testing.T) {
	var bucket faultys3.Bucket
	s := fresh(t, providers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength > 17<<20 {
			io.Copy(io.Discard, r.Body)
			http.Error(w, "<html></html>", http.StatusRequestEntityTooLarge)
			return
		}
		bucket.ServeHTTP(w, r)
	}))["s3"])
	err := s.UploadSection(t.Context(), "key", zeros(18<<20))
	if size, _ := s.Size(t.Context(), "key"); err != nil || size != 18<<20 {
		t.Errorf("%v, and %d bytes stored", err, size)
	}
}
