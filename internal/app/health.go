package app

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/quorate/quorate/internal/sys/input"
)

// healthPort serves /readyz and /livez to load balancers, which show no certificate and must see
// nothing else. A nil healthPort does nothing. It is not safe for concurrent use.
type healthPort struct {
	server *http.Server
	log    *slog.Logger
	ended  chan struct{} // nil until the port is open
}

// newHealthPort returns nil without --health-port.
func (w *Wiring) newHealthPort(ready func() (ok bool, why string)) *healthPort {
	if w.Config.HealthPort == 0 {
		return nil
	}
	return &healthPort{log: w.Parts.Log, server: &http.Server{Addr: w.address(w.Config.HealthPort), Handler: readyz(ready),
		ReadTimeout: 5 * time.Second, WriteTimeout: 5 * time.Second, IdleTimeout: time.Minute,
		MaxHeaderBytes: 8 << 10, ErrorLog: slog.NewLogLogger(w.Parts.Log.Handler(), slog.LevelDebug)}}
}

// open starts serving, unless the port is open already.
func (h *healthPort) open() error {
	if h == nil || h.ended != nil {
		return nil
	}
	ln, err := net.Listen("tcp", h.server.Addr)
	if err != nil {
		return input.Unavailable(fmt.Errorf("health-port: %w", err))
	}
	h.ended = make(chan struct{})
	go func() {
		defer close(h.ended)
		if err := h.server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
			h.log.Error("the health port has stopped serving", "error", err)
		}
	}()
	return nil
}

// close returns when the server has ended.
func (h *healthPort) close() {
	if h != nil && h.ended != nil {
		_ = h.server.Close()
		<-h.ended
	}
}

// readyz tells a stranger no more than yes or no. /livez always says yes: a restart cures
// neither a lost quorum nor a failing store, and would stop etcd.
func readyz(ready func() (ok bool, why string)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" && r.URL.Path != "/livez" || r.Method != http.MethodGet && r.Method != http.MethodHead {
			http.NotFound(w, r)
			return
		}
		if ok, _ := ready(); !ok && r.URL.Path == "/readyz" {
			http.Error(w, "not ready", http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
}
