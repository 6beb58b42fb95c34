package restore

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/sys/async"
)

// askLimit bounds the wait for a machine that is down.
const askLimit = 2 * time.Second

// answering returns the names of the members whose etcd runs, as far as this machine reaches them.
func answering(ctx context.Context, members []cluster.Member) (names []string) {
	runs := async.Map(members, func(m cluster.Member) bool {
		return slices.ContainsFunc(m.PeerURLs, func(url string) bool { return answers(ctx, url) })
	})
	for i, m := range members {
		if runs[i] {
			names = append(names, m.Name)
		}
	}
	return names
}

var errAnswered = errors.New("the server has shown its certificate")

// answers needs no certificate. An open port is not enough, because a load balancer's always is.
func answers(ctx context.Context, peerURL string) bool {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, peerURL+"/version", nil)
	if err != nil {
		return false
	}
	onlyHello := &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(tls.ConnectionState) error { return errAnswered }}
	response, err := (&http.Transport{TLSClientConfig: onlyHello, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return errors.Is(err, errAnswered)
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// isLocal reports that a peer URL has an address of this machine.
func isLocal(ctx context.Context, peerURL string) bool {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	host, _ := locate.HostPort(peerURL)
	addresses, _ := net.DefaultResolver.LookupIP(ctx, "ip", host) // a name that does not resolve is not ours
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(addresses, func(ip net.IP) bool {
		return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool { n, is := a.(*net.IPNet); return is && n.IP.Equal(ip) })
	})
}
