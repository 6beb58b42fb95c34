package local

import (
	"context"
	"errors"
	"net"
	"strconv"
	"syscall"
	"testing"
)

func TestDial(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	port := ln.Addr().(*net.TCPAddr).Port
	noDNS := &net.Dialer{Resolver: &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("the resolver is down")
	}}}
	for name, row := range map[string]struct {
		host     Host
		dial     string
		connects bool
	}{
		"bound to all addresses":         {Host{"a.test", "0.0.0.0", []int{port}, false}, "a.test", true},
		"bound to all IPv6 addresses":    {Host{"a.test", "::", []int{port}, false}, "a.test", true},
		"bound to one address":           {Host{"a.test", "127.0.0.1", []int{port}, false}, "a.test", true},
		"an adopted etcd is elsewhere":   {Host{"localhost", "127.0.0.2", []int{port}, false}, "localhost", true},
		"another node":                   {Host{"a.test", "0.0.0.0", []int{port}, false}, "b.test", false},
		"another node on the same host":  {Host{"a.test", "0.0.0.0", []int{port + 1}, false}, "a.test", false},
		"an address stays as it is":      {Host{"127.0.0.2", "0.0.0.0", []int{port}, false}, "127.0.0.2", false},
		"a translated address":           {Host{"127.0.0.2", "0.0.0.0", []int{port}, true}, "127.0.0.2", true},
		"translated to one address":      {Host{"127.0.0.2", "127.0.0.1", []int{port}, true}, "127.0.0.2", true},
		"only the router knows the way":  {Host{"127.0.0.1", "127.0.0.2", []int{port}, true}, "127.0.0.1", true},
		"another node behind the router": {Host{"127.0.0.2", "0.0.0.0", []int{port + 1}, true}, "127.0.0.2", false},
		"the zero host":                  {Host{}, "127.0.0.1", true},
	} {
		conn, err := row.host.Dial(t.Context(), noDNS, "tcp", net.JoinHostPort(row.dial, strconv.Itoa(port)))
		if err == nil {
			conn.Close()
		}
		if (err == nil) != row.connects {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A router that drops the connection must not keep the caller from trying its own port again.
func TestRouterNeverAnswers(t *testing.T) {
	router := &net.Dialer{ControlContext: func(ctx context.Context, _, address string, _ syscall.RawConn) error {
		if address == "127.0.0.2:2379" {
			<-ctx.Done()
			return ctx.Err()
		}
		return syscall.ECONNREFUSED
	}}
	h := Host{Name: "127.0.0.2", Listen: "0.0.0.0", Ports: []int{2379}, Translated: true}
	if _, err := h.Dial(t.Context(), router, "tcp", "127.0.0.2:2379"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v, want the refusal of the node's own port", err)
	}
}
