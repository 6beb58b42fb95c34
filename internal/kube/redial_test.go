package kube

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/internal/sys/redial"
	"github.com/quorate/quorate/internal/testutil/redialtest"
)

func TestNewConnectionAfterAHang(t *testing.T) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, version := range []int{1, 2} {
		relay := redialtest.Serve(t, version, func(w http.ResponseWriter, r *http.Request) {
			if got := r.UserAgent() + ", " + r.Header.Get("Authorization"); got != "quorate, Bearer secret" {
				t.Errorf("the client is %q", got)
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, "{}")
		})
		config := &rest.Config{Host: "https://" + relay.Addr, BearerTokenFile: filepath.Join(t.TempDir(), "token")}
		config.CAFile = filepath.Join(t.TempDir(), "ca.crt")
		for file, content := range map[string][]byte{config.BearerTokenFile: []byte("secret"), config.CAFile: relay.CA} {
			if err := os.WriteFile(file, content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		client := &Client{config: func() (*rest.Config, error) { return config, nil }}
		all.Go(func() {
			get := func(ctx context.Context) error { return client.Get(ctx, Ref{"configmaps", "ns", "q"}, nil) }
			if err := relay.Check(t.Context(), redial.HangsAfter, get); err != nil {
				t.Errorf("HTTP/%d: %v", version, err)
			}
		})
	}
}
