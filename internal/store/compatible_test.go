package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/quorate/quorate/internal/store"
)

// withoutChecksums is an S3 server that, like older Ceph, rejects the SDK's optional checksums.
var withoutChecksums = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
	for name := range r.Header {
		if strings.Contains(name, "Checksum") || name == "X-Amz-Trailer" {
			answer{400, "XAmzContentSHA256Mismatch", name}.ServeHTTP(w, r)
			return
		}
	}
	_, _ = io.Copy(io.Discard, r.Body)
	switch {
	case r.Method == http.MethodGet:
		fmt.Fprint(w, "x")
	case r.URL.Path == "/": // STS
		fmt.Fprint(w, "<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey>"+
			"<SessionToken>c</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>")
	case r.Method == http.MethodPost:
		fmt.Fprint(w, "<Result><UploadId>u</UploadId></Result>")
	}
})

func TestChecksumsOfACustomEndpoint(t *testing.T) {
	for name, row := range map[string]struct {
		query, variable string
		writes, reads   bool
	}{
		"by the environment": {"", "", true, true},
		"by the parameter":   {"?endpoint=SERVER", "", true, true},
		"request parameter":  {"?request_checksum_calculation=when_supported", "", false, true},
		"response parameter": {"?response_checksum_validation=when_supported", "", true, false},
		"with a role":        {"?role=arn:aws:iam::123456789012:role/r&request_checksum_calculation=when_required&response_checksum_validation=when_required", "", true, true},
		"request variable":   {"", "AWS_REQUEST_CHECKSUM_CALCULATION", false, true},
		"response variable":  {"", "AWS_RESPONSE_CHECKSUM_VALIDATION", true, false},
	} {
		t.Run(name, func(t *testing.T) {
			url := providers(t, withoutChecksums)["s3"] + strings.Replace(row.query, "SERVER", os.Getenv("AWS_ENDPOINT_URL"), 1)
			if strings.Contains(url, "endpoint=") {
				t.Setenv("AWS_ENDPOINT_URL", "")
			}
			if row.variable != "" {
				t.Setenv(row.variable, "when_supported")
			}
			s := fresh(t, url)
			if err := s.Put(t.Context(), "key", []byte("x")); (err == nil) != row.writes {
				t.Errorf("write: %v, want success %t", err, row.writes)
			}
			if _, err := s.Upload(t.Context(), "key", bytes.NewReader(make([]byte, 17<<20))); (err == nil) != row.writes {
				t.Errorf("upload in parts: %v, want success %t", err, row.writes)
			}
			if _, err := s.Read(t.Context(), "key"); (err == nil) != row.reads {
				t.Errorf("read: %v, want success %t", err, row.reads)
			}
		})
	}
}

func TestWhoSignsARequest(t *testing.T) {
	for query, want := range map[string]string{"": "testing", "?role=arn:aws:iam::123456789012:role/r": "a", "?anonymous=true": ""} {
		var key atomic.Value
		s := fresh(t, providers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
			key.Store(strings.Split(credential, "/")[0])
			withoutChecksums.ServeHTTP(w, r)
		}))["s3"]+query)
		if _, err := s.Read(t.Context(), "key"); err != nil || key.Load() != want {
			t.Errorf("%q: signed by %q, want %q: %v", query, key.Load(), want, err)
		}
	}
}

func TestErrorsNameTheEndpoint(t *testing.T) {
	providers(t, answer{403, "AccessDenied", "no"})
	server := os.Getenv("AWS_ENDPOINT_URL")
	s := fresh(t, "s3://bucket?endpoint="+strings.Replace(server, "://", "://user:hunter2@", 1))
	if _, err := s.Read(t.Context(), "key"); err == nil || !strings.Contains(err.Error(), "endpoint="+server) || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("%v; want the endpoint, without its password", err)
	}
}

func TestSDKLogsThroughSlog(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer()) // SetDefault redirects it
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewJSONHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug})))
	url := providers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPut: // a metadata service without IMDSv2
			w.WriteHeader(http.StatusNotFound)
		case strings.HasSuffix(r.URL.Path, "/security-credentials/x"):
			fmt.Fprint(w, `{"Code":"Success","AccessKeyId":"a","SecretAccessKey":"b","Token":"c","Expiration":"2099-01-01T00:00:00Z"}`)
		default:
			fmt.Fprint(w, "x")
		}
	}))["s3"]
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "false")
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", os.Getenv("AWS_ENDPOINT_URL"))
	if _, err := fresh(t, url+"?response_checksum_validation=when_supported").Read(t.Context(), "key"); err != nil {
		t.Fatal(err)
	}
	if got := logged.String(); !strings.Contains(got, `"level":"DEBUG"`) || !strings.Contains(got, "no supported checksum") || !strings.Contains(got, "falling back to IMDSv1") {
		t.Errorf("logged %q", got)
	}
}

// The parts of a failed upload are billed until it is aborted, which takes s3:AbortMultipartUpload.
func TestFailedUploadIsAborted(t *testing.T) {
	for _, failure := range []string{"the server rejects a part", "the source fails", "the caller gives up"} {
		t.Run(failure, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var aborted atomic.Int64
			s := fresh(t, providers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				switch {
				case r.URL.Query().Has("uploads"):
					fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>")
				case r.Method == http.MethodDelete && r.URL.Query().Get("uploadId") == "u":
					aborted.Add(1)
				case failure == "the server rejects a part":
					answer{400, "InvalidRequest", "no"}.ServeHTTP(w, r)
				case failure == "the caller gives up":
					cancel()
				}
			}))["s3"])
			source := io.MultiReader(bytes.NewReader(make([]byte, 40<<20)), iotest.ErrReader(errors.New("etcd exited")))
			if _, err := s.Upload(ctx, "key", source); err == nil || aborted.Load() == 0 {
				t.Errorf("%v; aborted %d times", err, aborted.Load())
			}
		})
	}
}

// Log shipping writes a few kilobytes twice a second.
func TestSmallWriteToGCSAllocatesLittle(t *testing.T) {
	var requests atomic.Int64
	s := fresh(t, providers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, "{}")
	}))["gs"])
	const writes = 20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range writes {
		if err := s.Put(t.Context(), "key", make([]byte, 4096)); err != nil {
			t.Fatal(err)
		}
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / writes; each > 4<<20 || requests.Load() != writes {
		t.Errorf("%d writes made %d requests, and allocated %d bytes each", writes, requests.Load(), each)
	}
}

// Cloudflare R2 answers 429 to a second write of one key within a second.
func TestWriteOutlastsTheLimitOfAKey(t *testing.T) {
	var puts atomic.Int32
	s := fresh(t, providers(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		switch {
		case puts.Add(1)%2 == 1:
			answer{429, "TooManyRequests", "Reduce your concurrent request rate for the same object."}.ServeHTTP(w, r)
		case r.Header.Get("If-None-Match") != "":
			answer{412, "PreconditionFailed", "exists"}.ServeHTTP(w, r)
		}
	}))["s3"])
	if err := s.Put(t.Context(), "key", []byte("x")); err != nil {
		t.Errorf("put: %v", err)
	}
	if err := s.Create(t.Context(), "key", []byte("y")); !errors.Is(err, store.ErrExists) {
		t.Errorf("create: %v, want that it exists", err)
	}
}
