package store

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/sys/redial"
)

// transportLike returns a transport over clones of model, whose connections keep their queues short.
func transportLike(model *http.Transport) *redial.Transport {
	model = model.Clone()
	model.MaxIdleConnsPerHost = idleConnections
	model.DialContext = new(link).dialer(model.DialContext)
	return redial.Like(model)
}

// link is the network path to one store, which all its connections share.
type link struct {
	mu       sync.Mutex
	shortest time.Duration // round trip
	at       time.Time     // when that was measured
}

// forgetAfter lets a link's round trip grow when its route changes.
const forgetAfter = 10 * time.Minute

// roundTrip notes a connection's shortest round trip, and returns the link's. A connection that
// begins during an upload cannot tell the distance from the queue.
func (l *link) roundTrip(measured time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if measured <= l.shortest || time.Since(l.at) > forgetAfter {
		l.shortest, l.at = measured, time.Now()
	}
	return l.shortest
}

// dialer applies shortQueue to the connections of dial, or of net/http's default if it is nil.
func (l *link) dialer(dial redial.Dial) redial.Dial {
	if dial == nil {
		dial = (&net.Dialer{Timeout: 30 * time.Second, KeepAlive: 30 * time.Second}).DialContext
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return l.shortQueue(c), nil
	}
}
