package tune

import (
	"net"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/testutil/process"
)

// TestWindowsAreFixed: a new connection is offered the whole windows, which turns gRPC's pings off.
func TestWindowsAreFixed(t *testing.T) {
	l, err := net.Listen("tcp", process.FreeAddr(t))
	must(t, err)
	server := grpc.NewServer(Server()...)
	defer server.Stop()
	go func() { _ = server.Serve(l) }()
	conn, err := net.Dial("tcp", l.Addr().String())
	must(t, err)
	defer conn.Close()
	must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	frames := http2.NewFramer(conn, conn)
	settings, err := frames.ReadFrame()
	must(t, err)
	if got, _ := settings.(*http2.SettingsFrame).Value(http2.SettingInitialWindowSize); got != streamWindow {
		t.Errorf("a stream's window is %d", got)
	}
	update, err := frames.ReadFrame()
	must(t, err)
	if got := update.(*http2.WindowUpdateFrame).Increment + 65535; got != connWindow {
		t.Errorf("the connection's window is %d", got)
	}
}

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
