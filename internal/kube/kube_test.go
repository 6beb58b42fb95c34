package kube

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/kubeapi"
)

func recordsOf(c *Client, cluster string) *Records {
	return &Records{Client: c, Namespace: "ns", Set: "q", Cluster: cluster}
}

func TestRecords(t *testing.T) {
	ctx, client := t.Context(), At(kubeapi.Start(t).URL, "")
	r, other := recordsOf(client, "one"), recordsOf(client, "two")
	const record, list1, list2 = "ledger/0000000001/started/A=2e.json", "ledger/0000000001/checkpoint.json", "ledger/0000000002/checkpoint.json"
	if err := errors.Join(r.Create(ctx, record, []byte("first")), r.Put(ctx, list1, []byte("old")), r.Put(ctx, list1, []byte("new"))); err != nil {
		t.Fatal(err)
	}
	if err := r.Create(ctx, record, []byte("second")); !errors.Is(err, store.ErrExists) {
		t.Errorf("a second create: %v", err)
	}
	for key, want := range map[string]string{record: "first", list1: "new"} {
		if got, err := r.Read(ctx, key); string(got) != want {
			t.Errorf("%s: %q, %v", key, got, err)
		}
		if _, err := other.Read(ctx, key); !errors.Is(err, store.ErrNotFound) {
			t.Errorf("another cluster reads %s: %v", key, err)
		}
	}
	if _, err := r.Read(ctx, list2); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("another epoch's member list: %v", err)
	}
	if all, err := r.List(ctx, "ledger/0"); err != nil || !slices.Equal(all, []store.Object{{Key: record, Size: 5}}) {
		t.Errorf("list: %v, %v", all, err)
	}
}

// TestAbsenceIsProved: taking any of these for an empty ledger could bootstrap a second cluster.
func TestAbsenceIsProved(t *testing.T) {
	api := kubeapi.Start(t)
	r := recordsOf(At(api.URL, ""), "one")
	const status = `{"apiVersion": "v1", "kind": "Status", "status": "Failure", `
	for name, answer := range map[string]struct {
		code int
		body string
	}{
		"a proxy's 404":       {404, "404 page not found"},
		"an unknown resource": {404, status + `"code": 404, "reason": "NotFound", "details": {}}`},
		"a missing namespace": {404, status + `"code": 404, "reason": "NotFound", "details": {"name": "ns", "kind": "namespaces"}}`},
		"a missing right":     {403, status + `"code": 403, "reason": "Forbidden"}`},
		"an emptied record":   {200, `{"metadata": {"name": "x"}}`},
		"a login page":        {200, "<html>"},
	} {
		api.Fail(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(answer.code)
			_, _ = io.WriteString(w, answer.body)
		})
		if _, err := r.Read(t.Context(), "ledger/0000000001/charter.json"); err == nil || errors.Is(err, store.ErrNotFound) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestTokenRotation(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	synctest.Test(t, func(t *testing.T) {
		sent := ""
		c := &Client{config: func() (*rest.Config, error) {
			return &rest.Config{Host: "127.0.0.1", BearerTokenFile: file, Transport: roundTrip(func(r *http.Request) (*http.Response, error) {
				sent = r.Header.Get("Authorization")
				return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
			})}, nil
		}}
		for _, token := range []string{"first", "second"} {
			err := errors.Join(os.WriteFile(file, []byte(token), 0o600), c.Get(t.Context(), Ref{"pods", "ns", "q-0"}, nil))
			if err != nil || sent != "Bearer "+token {
				t.Errorf("sent %q, want %s: %v", sent, token, err)
			}
			time.Sleep(time.Minute)
		}
	})
}

// staleDNS answers every query for an address with 10.0.0.9.
func staleDNS(t *testing.T) string {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		_ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
			reply := new(dns.Msg).SetReply(query)
			reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: query.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.IPv4(10, 0, 0, 9)}}
			_ = w.WriteMsg(reply)
		}))
	}()
	return conn.LocalAddr().String()
}

func TestResolver(t *testing.T) {
	const domain = "q.ns.svc.cluster.local"
	api, server := kubeapi.Start(t), staleDNS(t)
	api.Set("/api/v1/namespaces/ns/pods/q-0", `{"status": {"podIP": "10.0.0.1"}}`)
	api.Set("/api/v1/namespaces/ns/pods/q-1", `{"status": {}}`)
	want := func(name, want string) {
		t.Helper()
		r := Resolver(At(api.URL, ""), domain)
		dial := r.Dial
		r.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) { return dial(ctx, network, server) }
		got := ""
		if ips, _ := r.LookupIP(t.Context(), "ip4", name+"."); len(ips) > 0 {
			got = ips[0].String()
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	want("q-0."+domain, "10.0.0.1")
	want("q-1."+domain, "")
	want("q-2."+domain, "")
	want("q-0.other.ns.svc.cluster.local", "10.0.0.9")
	api.Fail(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	want("q-0."+domain, "10.0.0.9")
}
