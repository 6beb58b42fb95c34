package etcd

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/local"
	"github.com/quorate/quorate/internal/sys/tlsfiles"
)

// PeerPort is what an etcd tells on its peer port, to anyone whose TLS it
// accepts; no user, no leader and no quorum is needed.
type PeerPort struct {
	ClusterID cluster.ClusterID
	Members   []cluster.Member // that member's own view, which may be old
	Version   string           // the server's
	Agreed    cluster.Version  // the cluster's, as its members have agreed; zero: not yet
}

// ProbePeerPort asks whether an etcd lives at a peer URL. An error proves
// nothing about its absence: a machine may be cut off, or still starting.
func ProbePeerPort(ctx context.Context, peerURL string, files TLSFiles) (PeerPort, error) {
	return ProbePeerPortFrom(ctx, local.Host{}, peerURL, files)
}

// peerClient is for a caller that runs on h.
func peerClient(h local.Host, files TLSFiles) (*http.Client, error) {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: h.Dialer(new(net.Dialer))}
	web := &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return errors.New("unexpected redirect") },
	}
	if !files.Enabled() {
		return web, nil
	}
	cfg, err := files.clientConfig()
	if err != nil {
		return nil, err
	}
	if !namesLocalAddress(cfg, h) {
		h = local.Host{}
	}
	transport.TLSClientConfig = cfg
	if !files.OrPlain {
		transport.DialContext = h.Dialer(new(net.Dialer))
		return web, nil
	}
	transport.DialTLSContext = func(ctx context.Context, _, addr string) (net.Conn, error) { return dialTLS(ctx, h, addr, cfg) }
	return tlsfiles.OrPlain(web), nil
}

// namesLocalAddress reports that h's own peer port would accept a connection that never leaves the machine.
// etcd checks the caller's address against the names in its certificate.
func namesLocalAddress(cfg *tls.Config, h local.Host) bool {
	return len(cfg.Certificates) > 0 && cfg.Certificates[0].Leaf.VerifyHostname(h.Address().String()) == nil
}

// ProbePeerPortFrom is ProbePeerPort for a caller that runs on h. With TLS, it reaches h's own port
// without DNS or a router only if the certificate names h.Address.
func ProbePeerPortFrom(ctx context.Context, h local.Host, peerURL string, files TLSFiles) (_ PeerPort, err error) {
	defer failure.During(&err, "probing "+peerURL)
	base := strings.TrimRight(peerURL, "/")
	web, err := peerClient(h, files)
	if err != nil {
		return PeerPort{}, err
	}
	var list []struct {
		ID         uint64   `json:"id"`
		PeerURLs   []string `json:"peerURLs"`
		Learner    bool     `json:"isLearner"`
		Name       string   `json:"name"`
		ClientURLs []string `json:"clientURLs"`
	}
	header, err := GetJSON(ctx, web, base+"/members", &list)
	if err != nil {
		return PeerPort{}, err
	}
	var version struct {
		Server string `json:"etcdserver"`
		Agreed string `json:"etcdcluster"`
	}
	if _, err := GetJSON(ctx, web, base+"/version", &version); err != nil {
		return PeerPort{}, err
	}
	found := PeerPort{Version: version.Server}
	found.Agreed, _ = cluster.ParseVersion(version.Agreed) // "not_decided"
	if err := found.ClusterID.UnmarshalText([]byte(header.Get("X-Etcd-Cluster-ID"))); err != nil {
		return PeerPort{}, fmt.Errorf("the server is not etcd: %w", err)
	}
	for _, m := range list {
		found.Members = append(found.Members, cluster.Member{
			ID: cluster.MemberID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.Learner,
		})
	}
	return found, nil
}

// GetJSON decodes the response to a GET request. Any status but 200 is an error.
func GetJSON(ctx context.Context, web *http.Client, url string, into any) (http.Header, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	r, err := web.Do(req)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned %s", url, r.Status)
	}
	const limit = 8 << 20 // lists of members and clients are far smaller
	if err := json.NewDecoder(io.LimitReader(r.Body, limit)).Decode(into); err != nil {
		return nil, fmt.Errorf("reading %s: %w", url, err)
	}
	return r.Header, nil
}
