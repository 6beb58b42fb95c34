package builtin

import (
	"errors"
	"io"
	"net"
	"net/url"
	"syscall"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// TestCues: what is to be done at a message is done at each, also where the log leaves
// it out, and at no other.
func TestCues(t *testing.T) {
	core, said := observer.New(zap.ErrorLevel)
	done := 0
	log := zap.New(cued{core, map[string]func(){reads: func() { done++ }}, func() bool { return false }}).With(zap.String("member", "a"))
	log.Info(reads)
	log.Info(serves)
	log.Error(reads)
	if done != 2 || said.Len() != 1 {
		t.Errorf("done %d times, want 2; said %d, want 1", done, said.Len())
	}
}

// TestDoors: whoever asks a closed port is refused, and nobody that of others; who waits
// there for connections goes on to.
func TestDoors(t *testing.T) {
	var urls []url.URL
	taken := make(chan net.Addr, 1)
	for range 2 {
		free, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		free.Close()
		l, err := net.Listen("tcp", free.Addr().String()) // a socket keeps a port that it was given
		must(t, err)
		defer l.Close()
		urls = append(urls, url.URL{Host: l.Addr().String()})
		go func() {
			for {
				c, err := l.Accept()
				if err != nil {
					taken <- nil
					return
				}
				taken <- l.Addr()
				c.Close()
			}
		}()
	}
	asks := func(u url.URL) error {
		c, err := net.Dial("tcp", u.Host)
		if err != nil {
			return err
		}
		defer c.Close()
		if by := <-taken; by == nil || by.String() != u.Host {
			t.Errorf("%s was taken by %v", u.Host, by)
		}
		return nil
	}
	for range 100 {
		d := doorsOf(urls[:1])
		d.close()
		if err := asks(urls[0]); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("closed: %v", err)
		}
		must(t, asks(urls[1]))
		d.open()
		must(t, asks(urls[0]))
	}
}

// TestSendAway: who came before etcd had its socket back is not left waiting.
func TestSendAway(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	early, err := net.Dial("tcp", l.Addr().String())
	must(t, err)
	defer early.Close()
	raw, err := l.(*net.TCPListener).SyscallConn()
	must(t, err)
	must(t, raw.Control(func(fd uintptr) { sendAway(int(fd)) }))
	must(t, early.SetDeadline(time.Now().Add(10*time.Second)))
	if _, err := early.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("it still waits: %v", err)
	}
}
