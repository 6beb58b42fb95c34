package page

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
)

// Relay shows an agent's page to a browser on this machine, which needs no certificate.
// It passes on only the page's own requests, and only for its own user. See DESIGN.md.
type Relay struct {
	// Agent returns the base URL of the agent to ask now.
	Agent func() string
	// Transport reaches the agents, with a certificate that may be an operator's.
	Transport http.RoundTripper

	listener net.Listener
	secret   string
	users    []uint64
}

// Listen opens a loopback port, and returns the page's secret URL.
func (r *Relay) Listen(ctx context.Context) (string, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp4", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	r.listener, r.secret, r.users = listener, rand.Text(), ownUsers()
	return "http://" + listener.Addr().String() + "/" + r.secret + "/", nil
}

// strangerKey is the context key of a function that says why a connection is not the user's own.
type strangerKey struct{}

// Serve follows Listen, and returns nil when ctx ends.
func (r *Relay) Serve(ctx context.Context) error {
	server := &http.Server{Handler: http.HandlerFunc(r.serve), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute,
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, strangerKey{}, sync.OnceValue(func() error { return checkUser(c, r.users) }))
		}}
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(r.listener); ctx.Err() == nil {
		return err
	}
	return nil
}

func (r *Relay) serve(w http.ResponseWriter, in *http.Request) {
	w.Header().Set("Referrer-Policy", "no-referrer")
	secret, rest, hasSlash := strings.Cut(strings.TrimPrefix(in.URL.Path, "/"), "/")
	host := (&url.URL{Host: in.Host}).Hostname() // an SSH tunnel may have another port
	stranger := in.Context().Value(strangerKey{}).(func() error)
	refuse := func(why string) {
		w.Header().Set("Connection", "close")
		http.Error(w, why, http.StatusForbidden)
	}
	switch {
	case !slices.Contains([]string{"127.0.0.1", "localhost", "::1"}, host):
		refuse("This page is served only as 127.0.0.1 or localhost.")
	case subtle.ConstantTimeCompare([]byte(secret), []byte(r.secret)) != 1:
		refuse("Open the whole address that `quorate status --web` has printed.")
	case stranger() != nil:
		refuse(fmt.Sprintf("This page is only for the user who runs `quorate status --web`: %v.", stranger()))
	case in.Method != http.MethodGet || !isAskedByPage("/"+rest):
		refuse("Only the status page is served here, and it is read-only.")
	case !hasSlash: // the page's links are relative
		http.Redirect(w, in, in.URL.Path+"/", http.StatusFound)
	default:
		r.forward(w, in, "/"+rest)
	}
}

func isAskedByPage(name string) bool {
	return name == "/" || name == "/v1/top" || strings.HasPrefix(name, "/page/") && name == path.Clean(name)
}

// forward tells the agent only the path: not the secret, nor the cookies of other ports.
func (r *Relay) forward(w http.ResponseWriter, in *http.Request, name string) {
	scheme, address, _ := strings.Cut(r.Agent(), "://")
	proxy := httputil.ReverseProxy{
		Transport: r.Transport,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL, p.Out.Host = &url.URL{Scheme: scheme, Host: address, Path: name}, ""
			p.Out.Header, p.Out.Body, p.Out.ContentLength = http.Header{}, nil, 0
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, "The agent does not answer: "+err.Error(), http.StatusBadGateway)
		},
	}
	proxy.ServeHTTP(w, in)
}
