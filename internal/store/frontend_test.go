package store_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/faultys3"
)

// behind opens a bucket behind a front end, which gets the request and the bucket.
func behind(t *testing.T, front func(http.ResponseWriter, *http.Request, http.Handler)) (*store.Store, *faultys3.Bucket) {
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	bucket := new(faultys3.Bucket)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { front(w, r, bucket) }))
	t.Cleanup(server.Close)
	s, err := store.Open(t.Context(), "s3://b?region=r&endpoint="+server.URL, "c")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s, bucket
}

func TestProbeFindsACache(t *testing.T) {
	lists := func(r *http.Request) bool { return r.URL.Query().Has("list-type") }
	for want, caches := range map[string]func(r *http.Request, status int) bool{
		"<nil>": func(*http.Request, int) bool { return false },
		"a read of a test object was wrong after it was written":     func(r *http.Request, status int) bool { return r.Method == "GET" && status == 404 },
		"a read of a test object was wrong after it was overwritten": func(r *http.Request, status int) bool { return r.Method == "GET" && status == 200 && !lists(r) },
		"a listing of a test object was wrong after it was written":  func(r *http.Request, _ int) bool { return lists(r) },
	} {
		var cache sync.Map
		s, bucket := behind(t, func(w http.ResponseWriter, r *http.Request, bucket http.Handler) {
			response, key := httptest.NewRecorder(), r.Method+r.URL.String()
			if cached, ok := cache.Load(key); ok {
				response = cached.(*httptest.ResponseRecorder)
			} else if bucket.ServeHTTP(response, r); caches(r, response.Code) {
				cache.Store(key, response)
			}
			maps.Copy(w.Header(), response.Header())
			w.WriteHeader(response.Code)
			_, _ = w.Write(response.Body.Bytes())
		})
		if err := s.ProbeConsistency(t.Context(), "doctor/probe"); !strings.HasPrefix(fmt.Sprint(err), want) || len(bucket.Keys("")) > 0 {
			t.Errorf("got %v and left %q, want %s", err, bucket.Keys(""), want)
		}
	}
}

func TestProbeFindsALimit(t *testing.T) {
	for status, refuses := range map[int]func(*http.Request) bool{
		http.StatusRequestEntityTooLarge: func(r *http.Request) bool { return r.ContentLength > 10<<20 },
		http.StatusMethodNotAllowed:      func(r *http.Request) bool { return r.URL.Query().Has("uploads") },
	} {
		s, bucket := behind(t, func(w http.ResponseWriter, r *http.Request, bucket http.Handler) {
			if !refuses(r) {
				bucket.ServeHTTP(w, r)
				return
			}
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(status)
		})
		if err := s.ProbeSize(t.Context(), "doctor/probe"); !strings.HasPrefix(fmt.Sprint(err), fmt.Sprint("HTTP ", status)) || len(bucket.Keys("")) > 0 {
			t.Errorf("got %v and left %q, want an error that begins with the %d", err, bucket.Keys(""), status)
		}
	}
}

func TestAcceptEncodingIsNotSigned(t *testing.T) {
	s, _ := behind(t, func(w http.ResponseWriter, r *http.Request, bucket http.Handler) {
		if signed := r.Header.Get("Authorization"); signed == "" || strings.Contains(signed, "accept-encoding") || r.Header.Get("Accept-Encoding") != "identity" {
			t.Errorf("%s: %v", r.Method, r.Header)
		}
		bucket.ServeHTTP(w, r)
	})
	if err := s.ProbeConsistency(t.Context(), "doctor/probe"); err != nil {
		t.Error(err)
	}
}

func TestZonalBucketHoldsNoLedger(t *testing.T) {
	t.Setenv("STORAGE_EMULATOR_HOST_GRPC", "127.0.0.1:1")
	s, err := store.Open(t.Context(), "gs://b?zonal=true&anonymous=true", "c")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := ledger.Open(s, "c").Probe(t.Context()); !errors.Is(err, ledger.ErrUnconditional) {
		t.Errorf("got %v", err)
	}
}
