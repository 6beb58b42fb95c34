package store_test

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/store"
)

// answer is one canned reply of a provider.
type answer struct {
	status int
	code   string // the provider's own
	text   string
}

func (a answer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("x-ms-error-code", a.code)
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(a.status)
	fmt.Fprintf(w, `<?xml version="1.0"?><Error><Code>%s</Code><Message>%s</Message></Error>`, a.code, a.text)
}

// providers points every SDK at a server here and names its store.
func providers(t *testing.T, h http.Handler) map[string]string {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	host := strings.TrimPrefix(server.URL, "http://")
	for key, value := range map[string]string{
		"AWS_ENDPOINT_URL": server.URL, "AWS_REGION": "us-east-1", "AWS_CONFIG_FILE": os.DevNull,
		"AWS_ACCESS_KEY_ID": "testing", "AWS_SECRET_ACCESS_KEY": "hunter2",
		"STORAGE_EMULATOR_HOST": host,
		"AZURE_STORAGE_ACCOUNT": "account", "AZURE_STORAGE_KEY": base64.StdEncoding.EncodeToString([]byte("hunter2")),
	} {
		t.Setenv(key, value)
	}
	return map[string]string{
		"s3": "s3://bucket", "gs": "gs://bucket?anonymous=true",
		"azblob": "azblob://container?protocol=http&domain=" + host,
	}
}

// TestDoubtIsNotAbsence holds the rows that gocloud.dev calls NotFound. Each
// would have been an empty ledger.
func TestDoubtIsNotAbsence(t *testing.T) {
	rows := map[string]struct {
		provider string
		answer   answer
		absent   bool
	}{
		"S3, no object":            {"s3", answer{404, "NoSuchKey", "The specified key does not exist."}, true},
		"S3, no bucket":            {"s3", answer{404, "NoSuchBucket", "The specified bucket does not exist"}, false},
		"S3, denied":               {"s3", answer{403, "AccessDenied", "Access Denied"}, false},
		"S3, another region":       {"s3", answer{301, "PermanentRedirect", "use the endpoint"}, false},
		"S3, a proxy's own 404":    {"s3", answer{404, "", "not here"}, false},
		"GCS, no object":           {"gs", answer{404, "NoSuchKey", "The specified key does not exist."}, true},
		"GCS, no bucket":           {"gs", answer{404, "NoSuchBucket", "The specified bucket does not exist."}, false},
		"GCS, denied":              {"gs", answer{403, "AccessDenied", "Access denied."}, false},
		"Azure, no blob":           {"azblob", answer{404, "BlobNotFound", "The specified blob does not exist."}, true},
		"Azure, no container":      {"azblob", answer{404, "ContainerNotFound", "The specified container does not exist."}, false},
		"Azure, denied":            {"azblob", answer{403, "AuthorizationFailure", "This request is not authorized"}, false},
		"Azure, a proxy's own 404": {"azblob", answer{404, "", "not here"}, false},
	}
	for name, row := range rows {
		t.Run(name, func(t *testing.T) {
			s := fresh(t, providers(t, row.answer)[row.provider])
			_, err := s.Read(t.Context(), "key")
			if err == nil || errors.Is(err, store.ErrNotFound) != row.absent {
				t.Errorf("%v; want absence %t", err, row.absent)
			}
			if strings.Contains(fmt.Sprint(err), "hunter2") {
				t.Errorf("the error tells a secret: %v", err)
			}
		})
	}
}

// A reverse proxy answers 404 while it has no route to the store.
func TestProxy404IsAnOutage(t *testing.T) {
	for _, body := range []string{"", "404 page not found\n", "<html><body><h1>404 Not Found</h1></body></html>",
		`{"message":"Not Found"}`, `{"error":{"code":404,"message":"no route"}}`} {
		for provider, url := range providers(t, notFound(body)) {
			for request, err := range askForKey(t, url) {
				if err == nil || errors.Is(err, store.ErrNotFound) || store.IsMissing(err) {
					t.Errorf("%s, %s, %q: %v", provider, request, body, err)
				}
			}
		}
	}
}

func TestProxyErrorPageGivesItsStatus(t *testing.T) {
	tooLarge := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "<html><body><hr></body></html>", http.StatusRequestEntityTooLarge)
	})
	err := askForKey(t, providers(t, tooLarge)["s3"])["read"]
	if err == nil || !strings.HasPrefix(err.Error(), "HTTP 413 Request Entity Too Large") || strings.Contains(err.Error(), "XML") {
		t.Errorf("got %v, want the status first and no XML error", err)
	}
}

func TestOwn404IsAbsence(t *testing.T) {
	for provider, h := range map[string]http.Handler{
		"s3": answer{404, "NoSuchKey", ""}, "azblob": answer{404, "BlobNotFound", ""},
		"gs": notFound(`{"error":{"code":404,"message":"No such object: bucket/key"}}`),
	} {
		errs := askForKey(t, providers(t, h)[provider])
		if !errors.Is(errs["read"], store.ErrNotFound) || !errors.Is(errs["size"], store.ErrNotFound) || errs["delete"] != nil {
			t.Errorf("%s: %v", provider, errs)
		}
	}
}

func notFound(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, body)
	}
}

func askForKey(t *testing.T, url string) map[string]error {
	s := fresh(t, url)
	_, read := s.Read(t.Context(), "key")
	_, size := s.Size(t.Context(), "key")
	_, list := s.List(t.Context(), "key")
	return map[string]error{"read": read, "size": size, "list": list, "delete": s.Delete(t.Context(), "key")}
}

// TestConflictIsNoVerdict: S3 answers 409 to a conditional write that meets
// another one under way. It is tried again until there is a verdict.
func TestConflictIsNoVerdict(t *testing.T) {
	for name, row := range map[string]struct {
		conflicts int64
		then      int
		want      error
	}{
		"then written":     {2, http.StatusOK, nil},
		"then refused":     {2, http.StatusPreconditionFailed, store.ErrExists},
		"and nothing else": {100, 0, nil},
	} {
		t.Run(name, func(t *testing.T) {
			var n atomic.Int64
			s := fresh(t, providers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case n.Add(1) <= row.conflicts:
					answer{409, "ConditionalRequestConflict", "a conflicting conditional operation"}.ServeHTTP(w, r)
				case row.then == http.StatusOK:
					w.Header().Set("ETag", `"x"`)
				default:
					answer{row.then, "PreconditionFailed", "it exists"}.ServeHTTP(w, r)
				}
			}))["s3"])
			err := s.Create(t.Context(), "key", []byte("x"))
			if row.then == 0 {
				if err == nil || errors.Is(err, store.ErrExists) {
					t.Errorf("%v; want an error that is no verdict", err)
				}
				return
			}
			if !errors.Is(err, row.want) {
				t.Errorf("%v, want %v", err, row.want)
			}
			if got := s.Requests()["create"]; got != row.conflicts+1 || n.Load() != got {
				t.Errorf("%d requests counted and %d made, want %d", got, n.Load(), row.conflicts+1)
			}
		})
	}
}

// TestConditionIsSent: what each provider is asked, and its refusal understood.
func TestConditionIsSent(t *testing.T) {
	var asked atomic.Value
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Store(r.Header.Get("If-None-Match") + r.URL.Query().Get("ifGenerationMatch"))
		answer{412, "ConditionNotMet", "it exists"}.ServeHTTP(w, r)
	})
	for provider, want := range map[string]string{"s3": "*", "gs": "0", "azblob": "*"} {
		t.Run(provider, func(t *testing.T) {
			a := handler
			if provider == "s3" {
				a = func(w http.ResponseWriter, r *http.Request) {
					asked.Store(r.Header.Get("If-None-Match"))
					answer{412, "PreconditionFailed", "it exists"}.ServeHTTP(w, r)
				}
			}
			s := fresh(t, providers(t, a)[provider])
			if err := s.Create(t.Context(), "key", []byte("x")); !errors.Is(err, store.ErrExists) {
				t.Errorf("%v, want ErrExists", err)
			}
			if got := asked.Load(); got != want {
				t.Errorf("the condition sent is %q, want %q", got, want)
			}
		})
	}
}

// TestRefusedUploadIsAnError: gocloud.dev's Azure writer has panicked here.
func TestRefusedUploadIsAnError(t *testing.T) {
	for name, url := range providers(t, answer{403, "AccessDenied", "no"}) {
		s := fresh(t, url)
		if _, err := s.Upload(t.Context(), "key", strings.NewReader("some bytes")); err == nil {
			t.Errorf("%s: a refused upload succeeded", name)
		}
		if err := s.Put(t.Context(), "key", []byte("some bytes")); err == nil {
			t.Errorf("%s: a refused put succeeded", name)
		}
	}
}

// TestBrokenStreams: a body that breaks off is gone on with where it did, several times,
// and never with that of another object.
func TestBrokenStreams(t *testing.T) {
	object := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	for name, row := range map[string]struct {
		cuts    int64 // of the first answers, each after a quarter of the object
		changed bool  // it is written over after the first
		whole   bool
	}{
		"never":                      {0, false, true},
		"three times":                {3, false, true},
		"once, and there is another": {1, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			var n atomic.Int64
			written := time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)
			s := fresh(t, providers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				at := written
				if asked := n.Add(1); asked <= row.cuts {
					w = &cutOff{w, len(object) / 4}
				} else if row.changed {
					at = at.Add(time.Hour)
				}
				http.ServeContent(w, r, "key", at, bytes.NewReader(object))
			}))["s3"])
			got, err := s.Read(t.Context(), "key")
			if whole := err == nil && bytes.Equal(got, object); whole != row.whole || !whole && err == nil {
				t.Errorf("%d bytes, %v", len(got), err)
			}
			n.Store(0)
			stream, err := s.NewReader(t.Context(), "key")
			if err != nil {
				t.Fatal(err)
			}
			defer stream.Close()
			got, err = io.ReadAll(stream)
			if whole := err == nil && bytes.Equal(got, object); whole != row.whole || !whole && err == nil {
				t.Errorf("streamed: %d bytes, %v", len(got), err)
			}
		})
	}
}

// cutOff breaks the connection after so many bytes.
type cutOff struct {
	http.ResponseWriter
	left int
}

func (c *cutOff) Write(p []byte) (int, error) {
	n, err := c.ResponseWriter.Write(p[:min(len(p), c.left)])
	if c.left -= n; c.left == 0 {
		c.ResponseWriter.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	}
	return n, err
}

func TestEveryS3WriteAsksForTheURLsEncryption(t *testing.T) {
	const sse = "X-Amz-Server-Side-Encryption"
	var asked atomic.Value
	url := providers(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		asked.Store(r.Header.Get(sse) + " " + r.Header.Get(sse+"-Aws-Kms-Key-Id"))
	}))["s3"]
	for query, want := range map[string]string{"": " ", "ssetype=aes256": "AES256 ", "ssetype=aws:kms&kmskeyid=k": "aws:kms k"} {
		s, ctx := fresh(t, url+"?"+query), t.Context()
		for name, write := range map[string]func() error{
			"create":  func() error { return s.Create(ctx, "key", []byte("x")) },
			"put":     func() error { return s.Put(ctx, "key", []byte("x")) },
			"upload":  func() error { _, err := s.Upload(ctx, "key", strings.NewReader("x")); return err },
			"section": func() error { return s.UploadSection(ctx, "key", zeros(1)) },
		} {
			asked.Store("no request")
			if err := write(); err != nil || asked.Load() != want {
				t.Errorf("%s with %q: got %q and %v, want %q", name, query, asked.Load(), err, want)
			}
		}
	}
}
