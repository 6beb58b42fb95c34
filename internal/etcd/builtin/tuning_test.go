package builtin

import (
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/testutil/process"
)

func TestGCPercent(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 4 << 20: 400, 16 << 20: 300, 32 << 20: 100, 8 << 30: 100} {
		if got := gcPercent(live); got != want {
			t.Errorf("gcPercent(%d MiB) = %d, want %d", live>>20, got, want)
		}
	}
}

// TestGCFollowsTheHeap: a heap that grows gets Go's default back, and so never multiplies by five.
func TestGCFollowsTheHeap(t *testing.T) {
	var live, percent atomic.Uint64
	paceGC(t.Context(), live.Load, func(p int) int { return int(percent.Swap(uint64(p))) })
	for _, step := range []struct{ live, want uint64 }{{1 << 20, 400}, {1 << 30, 100}, {16 << 20, 300}} {
		live.Store(step.live)
		await(t, "a collection has changed GOGC", func() bool { runtime.GC(); return percent.Load() == step.want })
	}
	large := make([]byte, leastHeap)
	if runtime.GC(); liveHeap() < leastHeap {
		t.Errorf("the live heap is %d bytes", liveHeap())
	}
	runtime.KeepAlive(large)
}

// TestWindowsAreFixed: a new connection is offered the whole windows, which turns gRPC's pings off.
func TestWindowsAreFixed(t *testing.T) {
	l, err := net.Listen("tcp", process.FreeAddr(t))
	must(t, err)
	server := grpc.NewServer(tunedServer()...)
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
