package supervisor

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"time"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// handshakeLimit is how long a port may take before it counts as unresponsive.
const handshakeLimit = 10 * time.Second

// handshakes follow how etcd's ports respond to the current files, by URL. A handshake may take
// several rounds, so that a slow member is not taken for one that is down.
type handshakes map[string]*handshake

type handshake struct {
	trust   plan.Trust
	since   time.Time
	running chan plan.Trust // nil: none is under way
}

// start begins a handshake, unless one is under way.
func (all handshakes) start(ctx context.Context, url string, try func(context.Context, string) plan.Trust) *handshake {
	h := all[url]
	if h == nil {
		h = &handshake{since: time.Now()}
		all[url] = h
	}
	if h.running == nil {
		result := make(chan plan.Trust, 1)
		h.running = result
		go func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), handshakeLimit)
			defer cancel()
			result <- try(ctx, url)
		}()
	}
	return h
}

// await takes the result if it comes before ctx ends. Otherwise the last one stands, except for a
// refusal: that etcd may be restarting by now.
func (h *handshake) await(ctx context.Context) {
	trust := h.trust
	select {
	case trust = <-h.running:
		h.running = nil
	case <-ctx.Done():
		if len(h.running) > 0 {
			trust, h.running = <-h.running, nil
		} else if trust == plan.TrustRefused {
			trust = plan.TrustUnknown
		}
	}
	if trust != h.trust {
		h.trust, h.since = trust, time.Now()
	}
}

func (sv *Supervisor) peerTrust(ctx context.Context, url string) plan.Trust {
	_, err := sv.AtPeer(ctx, url)
	return trustOf(err)
}

func (sv *Supervisor) clientTrust(ctx context.Context, url string) plan.Trust {
	return trustOf(etcd.Accepts(ctx, sv.Etcd.Local(), url, sv.Etcd.Client))
}

func trustOf(err error) plan.Trust {
	var alert *net.OpError
	switch {
	case err == nil:
		return plan.TrustMutual
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return plan.TrustOtherCA
	case errors.As(err, &alert) && alert.Op == "remote error":
		return plan.TrustRefused
	}
	return plan.TrustUnknown
}
