package local

import (
	"context"
	"errors"
	"net"
	"strconv"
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
		"bound to all addresses":        {Host{"a.test", "0.0.0.0", []int{port}}, "a.test", true},
		"bound to all IPv6 addresses":   {Host{"a.test", "::", []int{port}}, "a.test", true},
		"bound to one address":          {Host{"a.test", "127.0.0.1", []int{port}}, "a.test", true},
		"an adopted etcd is elsewhere":  {Host{"localhost", "127.0.0.2", []int{port}}, "localhost", true},
		"another node":                  {Host{"a.test", "0.0.0.0", []int{port}}, "b.test", false},
		"another node on the same host": {Host{"a.test", "0.0.0.0", []int{port + 1}}, "a.test", false},
		"an address stays as it is":     {Host{"127.0.0.2", "0.0.0.0", []int{port}}, "127.0.0.2", false},
		"the zero host":                 {Host{}, "127.0.0.1", true},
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
