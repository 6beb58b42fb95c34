package proxy

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"
)

// TestRequestsCauseNoPings: gRPC's default is a ping after nearly every small message, on both of
// the proxy's sides. Each costs two more packets.
func TestRequestsCauseNoPings(t *testing.T) {
	t.Parallel()
	var toMember, toClient atomic.Int64
	s := newServer(t, "127.0.0.1:0", echo)
	s.at = countPings(t, s.at, &toMember, new(atomic.Int64))
	at, _, _ := s.serve()
	c := dial(t, countPings(t, at, new(atomic.Int64), &toClient))
	for range 20 {
		must(t, c.Invoke(t.Context(), "/etcdserverpb.KV/Put", &frame{'k'}, &frame{}))
	}
	if member, client := toMember.Load(), toClient.Load(); member+client > 0 {
		t.Errorf("the proxy sent %d pings to the member, and %d to the client", member, client)
	}
}

// countPings relays one connection to a server, and returns the address that takes it.
func countPings(t *testing.T, server string, toServer, toClient *atomic.Int64) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var work sync.WaitGroup
	t.Cleanup(func() { ln.Close(); work.Wait() })
	relay := func(from, to net.Conn, preface int, pings *atomic.Int64) {
		defer to.Close()
		_, err := io.CopyN(to, from, int64(preface))
		for frames := http2.NewFramer(nil, io.TeeReader(from, to)); err == nil; {
			var f http2.Frame
			f, err = frames.ReadFrame()
			if ping, is := f.(*http2.PingFrame); is && !ping.IsAck() {
				pings.Add(1)
			}
		}
	}
	work.Go(func() {
		in, err := ln.Accept()
		if err != nil {
			return
		}
		defer in.Close()
		if out, err := net.Dial("tcp", server); err == nil {
			work.Go(func() { relay(out, in, 0, toClient) })
			relay(in, out, len(http2.ClientPreface), toServer)
		}
	})
	return ln.Addr().String()
}
