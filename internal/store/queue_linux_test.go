package store

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"
)

func queuedPair(t *testing.T) (client net.Conn, server *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if client, err = new(link).dialer(nil)(t.Context(), "tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if server, err = l.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close(); server.Close() })
	return client, server
}

func TestShortQueueDeliversEverything(t *testing.T) {
	client, server := queuedPair(t)
	want := make([]byte, 8<<20+77)
	rand.NewChaCha8([32]byte{}).Read(want)
	go func() {
		defer client.Close()
		if n, err := client.Write(want); n != len(want) || err != nil {
			t.Errorf("wrote %d bytes: %v", n, err)
		}
	}()
	if got, err := io.ReadAll(server); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes differ from the %d written: %v", len(got), len(want), err)
	}
}

// TestShortQueueWaitsForTheReceiver: the kernel takes little for a receiver that does not read, and
// a deadline or a reset ends the wait.
func TestShortQueueWaitsForTheReceiver(t *testing.T) {
	client, server := queuedPair(t)
	if err := errors.Join(server.SetReadBuffer(64<<10), client.SetWriteDeadline(time.Now().Add(500*time.Millisecond))); err != nil {
		t.Fatal(err)
	}
	data := make([]byte, 16<<20)
	if n, err := client.Write(data); !errors.Is(err, os.ErrDeadlineExceeded) || n > 4*maxUnsent {
		t.Errorf("wrote %d bytes: %v", n, err)
	}
	if err := errors.Join(server.Close(), client.SetWriteDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Write(data); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after a reset: %v", err)
	}
}
