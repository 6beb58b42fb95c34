package app

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/pki"
)

func TestRejectionBehindNAT(t *testing.T) {
	w := &Wiring{}
	w.Config.Name, w.Config.Host, w.Config.DataDir, w.Config.TLSDir = "a", "127.0.0.11", t.TempDir(), filepath.Join(t.TempDir(), "ca")
	w.Config.TLSNames = []string{"127.0.9.1"}
	if err := cmp.Or(pki.Init(w.Config.TLSDir), w.issueCerts()); err != nil {
		t.Fatal(err)
	}
	w.Options.Etcd = etcdConfig(w.Config)
	for _, c := range []struct {
		caller string
		probe  error
		want   string
	}{{"127.0.9.2", io.EOF, "--tls-names 127.0.9.1,127.0.9.2"}, {"127.0.9.2", nil, "<nil>"}, {"127.0.9.1", io.EOF, "<nil>"}, {"", io.EOF, "<nil>"}} {
		w.Parts.AtPeer = func(context.Context, string) (etcd.PeerPort, error) { return etcd.PeerPort{}, c.probe }
		if err := w.rejection(t.Context(), cluster.Report{Name: "b", Caller: c.caller}); !strings.HasSuffix(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
