package kube

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/internal/testutil/kubeapi"
)

const secretsPath = "/api/v1/namespaces/ns/secrets/"

func emptySecrets(t *testing.T) (*kubeapi.Server, TLSSecrets) {
	api := kubeapi.Start(t)
	api.Set(secretsPath+"ca", `{"metadata": {"name": "ca", "finalizers": ["kept"]}}`)
	api.Set(secretsPath+"client", `{"metadata": {"name": "client"}}`)
	return api, TLSSecrets{At(api.URL, ""), "ns", "ca", "client", ""}
}

// filled runs Fill, checks the client certificate against the pod's CA, and returns both.
func filled(t *testing.T, s TLSSecrets) (ca, cert []byte) {
	t.Helper()
	dir := t.TempDir()
	if err := s.Fill(t.Context(), dir); err != nil {
		t.Fatal(err)
	}
	var client secret
	if err := s.Client.Get(t.Context(), Ref{"secrets", "ns", "client"}, &client); err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(client.Data["tls.crt"], client.Data["tls.key"])
	if err != nil {
		t.Fatal(err)
	}
	ca, _ = os.ReadFile(dir + "/ca.crt")
	o := x509.VerifyOptions{Roots: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	o.Roots.AppendCertsFromPEM(ca)
	if _, err := pair.Leaf.Verify(o); err != nil || pair.Leaf.Subject.CommonName != s.CommonName || len(client.Data) != 3 {
		t.Fatalf("the client certificate %s, among %d files: %v", pair.Leaf.Subject, len(client.Data), err)
	}
	return ca, client.Data["tls.crt"]
}

func TestFillSecrets(t *testing.T) {
	api, s := emptySecrets(t)
	ca, cert := filled(t, s)
	if ca2, cert2 := filled(t, s); !bytes.Equal(ca, ca2) || !bytes.Equal(cert, cert2) {
		t.Error("a second pod changed a Secret")
	}
	var stored secret
	if err := s.Client.Get(t.Context(), Ref{"secrets", "ns", "ca"}, &stored); !stored.Immutable || !bytes.Contains(stored.Metadata, []byte("kept")) {
		t.Errorf("immutable %t, metadata %s: %v", stored.Immutable, stored.Metadata, err)
	}
	api.Set(secretsPath+"client", `{"metadata": {"name": "client"}, "data": {"ca.crt": "b3RoZXI="}}`)
	if ca2, _ := filled(t, s); !bytes.Equal(ca, ca2) {
		t.Error("repairing the client's Secret changed the CA")
	}
	api.Set(secretsPath+"ca", `{"metadata": {"name": "ca"}, "data": {"tls.crt": "b3RoZXI="}}`)
	if err := s.Fill(t.Context(), t.TempDir()); err == nil || !strings.Contains(err.Error(), "the Secret ca holds no usable CAs") {
		t.Errorf("a Secret with other data: %v", err)
	}
}

// TestFillSecretsLosesRace: another pod fills the Secrets between this pod's read and its update.
func TestFillSecretsLosesRace(t *testing.T) {
	api, winner := emptySecrets(t)
	var raced atomic.Bool
	winnerDir := t.TempDir()
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut || raced.Swap(true) {
			api.ServeHTTP(w, r)
			return
		}
		if err := winner.Fill(r.Context(), winnerDir); err != nil {
			t.Error(err)
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusConflict)
		_, _ = io.WriteString(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": 409, "reason": "Conflict"}`)
	}))
	defer front.Close()
	loser := winner
	loser.Client = At(front.URL, "")
	got, _ := filled(t, loser)
	if want, err := os.ReadFile(winnerDir + "/ca.crt"); !bytes.Equal(got, want) {
		t.Errorf("the pods have different CAs: %v", err)
	}
}

func TestClientCommonName(t *testing.T) {
	_, s := emptySecrets(t)
	for _, s.CommonName = range []string{"", "client", "app"} {
		_, cert := filled(t, s)
		if _, again := filled(t, s); !bytes.Equal(cert, again) {
			t.Errorf("%q: a second pod issued another certificate", s.CommonName)
		}
	}
}
