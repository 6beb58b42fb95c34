package store_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/redial"
	"github.com/quorate/quorate/internal/testutil/redialtest"
)

// TestNewConnectionAfterAHang drives each provider's real client, with credentials.
func TestNewConnectionAfterAHang(t *testing.T) {
	providers(t, http.NotFoundHandler())
	googleLogin(t)
	checks := map[string]func() error{}
	add := func(name string, relay *redialtest.Relay, url string) {
		s := fresh(t, url)
		checks[name] = func() error {
			return relay.Check(t.Context(), redial.HangsAfter, func(ctx context.Context) error {
				if _, err := s.Read(ctx, "key"); !errors.Is(err, store.ErrNotFound) {
					return fmt.Errorf("got %v, want ErrNotFound", err)
				}
				return nil
			})
		}
	}
	// Google's client does not read the body of a download's 404, which would close an HTTP/1.1 connection.
	bare := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if w.WriteHeader(http.StatusNotFound); strings.HasPrefix(r.URL.Path, "/storage/v1/") {
			fmt.Fprint(w, `{"error":{"code":404,"message":"No such object"}}`)
		}
	})
	emulator := httptest.NewServer(bare)
	t.Cleanup(emulator.Close)
	relay := redialtest.Start(t, emulator.Listener.Addr().String())
	t.Setenv("STORAGE_EMULATOR_HOST", relay.Addr)
	add("GCS emulator", relay, "gs://bucket?anonymous=true")
	t.Setenv("STORAGE_EMULATOR_HOST", "")

	for _, version := range []int{1, 2} {
		serve := func(absent http.Handler, authorization string) *redialtest.Relay {
			relay := redialtest.Serve(t, version, func(w http.ResponseWriter, r *http.Request) {
				if got := r.Header.Get("Authorization"); !strings.HasPrefix(got, authorization) {
					t.Errorf("authorization %q, want %q", got, authorization)
				}
				absent.ServeHTTP(w, r)
			})
			routeTo(t, relay)
			return relay
		}
		relay = serve(answer{404, "NoSuchKey", ""}, "AWS4-HMAC-SHA256 ")
		t.Setenv("AWS_CA_BUNDLE", tempFile(t, string(relay.CA)))
		add(fmt.Sprint("S3, HTTP/", version), relay, "s3://bucket?endpoint=https://"+relay.Addr)
		add(fmt.Sprint("GCS, HTTP/", version), serve(bare, "Bearer token"), "gs://bucket?prefix=p")
		relay = serve(answer{404, "BlobNotFound", ""}, "SharedKey account:")
		add(fmt.Sprint("Azure, HTTP/", version), relay, "azblob://container?protocol=https&domain="+relay.Addr)
	}

	relay = emptyGRPCBucket(t)
	t.Setenv("STORAGE_EMULATOR_HOST_GRPC", relay.Addr)
	t.Setenv("GOOGLE_CLOUD_DISABLE_DIRECT_PATH", "true")
	add("GCS, gRPC", relay, "gs://bucket?grpc=true&anonymous=true")

	var all sync.WaitGroup
	for name, check := range checks {
		all.Go(func() {
			if err := check(); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	all.Wait()
}

// googleLogin sets up default credentials whose tokens come from a server here.
func googleLogin(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"access_token": "token", "expires_in": 3600}`)
	}))
	t.Cleanup(server.Close)
	t.Setenv("GCE_METADATA_HOST", server.Listener.Addr().String())
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", tempFile(t,
		`{"type": "authorized_user", "client_id": "a", "client_secret": "b", "refresh_token": "c", "token_uri": "`+server.URL+`"}`))
}

// routeTo makes the default transport trust the relay, and dial it for every address but loopback.
func routeTo(t *testing.T, relay *redialtest.Relay) {
	before, roots := http.DefaultTransport, x509.NewCertPool()
	t.Cleanup(func() { http.DefaultTransport = before })
	roots.AppendCertsFromPEM(relay.CA)
	http.DefaultTransport = &http.Transport{
		ForceAttemptHTTP2: true,
		TLSClientConfig:   &tls.Config{RootCAs: roots, ServerName: "example.com"},
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if !strings.HasPrefix(address, "127.0.0.1:") {
				address = relay.Addr
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		},
	}
}

func emptyGRPCBucket(t *testing.T) *redialtest.Relay {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
		return status.Error(codes.NotFound, "no such object")
	}))
	go server.Serve(l)
	t.Cleanup(server.Stop)
	return redialtest.Start(t, l.Addr().String())
}

func tempFile(t *testing.T, content string) string {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
