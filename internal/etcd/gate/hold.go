package gate

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/sys/socket"
)

var (
	// ErrNone says that the etcd has no gate: it is not the built-in one, or does
	// not run.
	ErrNone = errors.New("etcd has no request gate")
	// ErrPassed says that another member leads already.
	ErrPassed = errors.New("another member is already the leader")
)

// Hold shuts the gate of the etcd on quorate's data directory dir while leader
// leads, and returns when no proposal is under way there, or when ctx ends. After
// it the gate stays shut until release, unless it opens by itself before. An
// error means that it is open.
func Hold(ctx context.Context, dir string, leader uint64) (release func(), err error) {
	conn, err := dial(ctx, dir)
	if err != nil {
		return nil, fmt.Errorf("pausing client requests: %w", err)
	}
	release = sync.OnceFunc(func() { conn.Close() })
	stop := context.AfterFunc(ctx, release)
	err = ask(conn, leader)
	if !stop() || err != nil { // ctx has ended
		release()
		return nil, fmt.Errorf("pausing client requests: %w", cmp.Or(err, ctx.Err()))
	}
	go func() {
		_, _ = conn.Read(make([]byte, 1)) // until the gate has opened
		release()
	}()
	return release, nil
}

// Serves says that an etcd with a gate runs on quorate's data directory dir.
func Serves(dir string) bool {
	conn, err := dial(context.Background(), dir)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// Disconnect has the etcd on quorate's data directory dir close its client connections on the port.
func Disconnect(ctx context.Context, dir string, port uint16) error {
	conn, err := dial(ctx, dir)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(HoldLimit))
	if _, err = fmt.Fprintf(conn, disconnectFormat, port); err == nil {
		_, err = bufio.NewReader(conn).ReadString('\n')
	}
	if err != nil {
		return fmt.Errorf("asking etcd to close its client connections: %w", err)
	}
	return nil
}

func dial(ctx context.Context, dir string) (net.Conn, error) {
	reach, free, err := socket.Reachable(filepath.Join(dir, socketFile))
	if err != nil {
		return nil, err
	}
	defer free()
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", reach)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNone, err)
	}
	return conn, nil
}

func ask(conn net.Conn, leader uint64) error {
	if _, err := fmt.Fprintf(conn, holdFormat, leader); err != nil {
		return err
	}
	switch answer, err := bufio.NewReader(conn).ReadString('\n'); {
	case err != nil:
		return fmt.Errorf("waiting for in-flight requests: %w", err)
	case answer == passedFormat:
		return ErrPassed
	}
	return nil
}
