package kube

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
)

const (
	// addressFresh is how long a pod's address is reused. Raft redials a member ten times a second.
	addressFresh = 500 * time.Millisecond
	// lookupLimit leaves time to ask DNS within a dial's limit.
	lookupLimit = 700 * time.Millisecond
	// apiRest is how long lookups go straight to DNS after the API server has failed.
	apiRest = 2 * time.Second
)

// Resolver returns a resolver that asks the API server for the pods below a headless Service's
// domain, SERVICE.NAMESPACE.svc.…: the cluster's DNS caches a pod's old address for 30 s.
// Other names go to DNS, and so do all while the API server fails.
func Resolver(c *Client, domain string) *net.Resolver {
	_, rest, _ := strings.Cut(domain, ".")
	namespace, _, _ := strings.Cut(rest, ".")
	r := &resolver{client: c, domain: dns.Fqdn(domain), namespace: namespace, known: map[string]address{}}
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, server string) (net.Conn, error) {
		near, far := net.Pipe()
		go r.serve(ctx, &dns.Conn{Conn: far}, network, server)
		return near, nil
	}}
}

type resolver struct {
	client            *Client
	domain, namespace string

	mu     sync.Mutex // held during a request, so that simultaneous lookups share it
	known  map[string]address
	failed time.Time
}

type address struct {
	ip net.IP // nil: the pod has none
	at time.Time
}

// serve answers the one query that Go's resolver sends on a connection.
func (r *resolver) serve(ctx context.Context, conn *dns.Conn, network, server string) {
	defer conn.Close()
	query, err := conn.ReadMsg()
	if err != nil || len(query.Question) != 1 {
		return
	}
	reply, answered := r.answer(query)
	if !answered {
		if reply, _, err = (&dns.Client{Net: network, Timeout: 5 * time.Second}).ExchangeContext(ctx, query, server); err != nil {
			return // the caller sees a broken connection, and tries its next server
		}
	}
	_ = conn.WriteMsg(reply)
}

func (r *resolver) answer(query *dns.Msg) (*dns.Msg, bool) {
	q := query.Question[0]
	pod, domain, _ := strings.Cut(strings.ToLower(q.Name), ".")
	if domain != r.domain || q.Qtype != dns.TypeA && q.Qtype != dns.TypeAAAA {
		return nil, false
	}
	ip, known := r.addressOf(pod)
	reply, header := new(dns.Msg).SetReply(query), dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: dns.ClassINET}
	reply.Authoritative = true
	switch v4 := ip.To4() != nil; {
	case ip == nil:
		reply.Rcode = dns.RcodeNameError
	case v4 && q.Qtype == dns.TypeA:
		reply.Answer = []dns.RR{&dns.A{Hdr: header, A: ip}}
	case !v4 && q.Qtype == dns.TypeAAAA:
		reply.Answer = []dns.RR{&dns.AAAA{Hdr: header, AAAA: ip}}
	}
	return reply, known
}

func (r *resolver) addressOf(name string) (ip net.IP, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a := r.known[name]; time.Since(a.at) < addressFresh {
		return a.ip, true
	}
	if time.Since(r.failed) < apiRest {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
	defer cancel()
	var pod Pod
	if err := r.client.Get(ctx, Ref{"pods", r.namespace, name}, &pod); err != nil && !errors.Is(err, ErrNotFound) {
		r.failed = time.Now()
		return nil, false
	}
	r.known[name] = address{net.ParseIP(pod.Status.PodIP), time.Now()}
	return r.known[name].ip, true
}
