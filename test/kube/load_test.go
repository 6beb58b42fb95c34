//go:build integration

package kube

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// requestLimit is generous, because the whole of Kubernetes shares the machine.
const requestLimit = 10 * time.Second

// client knows the names of the first three pods, and resolves them through the DNS cache.
// It uses the chart's client certificate, if there is one.
func (r *release) client(user, password string) *clientv3.Client {
	r.t.Helper()
	config := clientv3.Config{Logger: zap.NewNop(), Username: user, Password: password, DialTimeout: patience, TLS: r.clientTLS()}
	for i := range 3 {
		config.Endpoints = append(config.Endpoints, r.host(i)+":2379")
	}
	c, err := clientv3.New(config)
	must(r.t, err)
	r.t.Cleanup(func() { _ = c.Close() })
	return c
}

func (r *release) host(pod int) string {
	return fmt.Sprintf("%[1]s-%[2]d.%[1]s-headless.%[3]s.svc.cluster.local", r.name, pod, r.namespace)
}

// secret returns a Secret's data, or nil.
func (r *release) secret(name string) map[string][]byte {
	r.t.Helper()
	var secret struct{ Data map[string][]byte }
	if out := r.kubectl("get", "secret", name, "--ignore-not-found", "-o", "json"); out != "" {
		must(r.t, json.Unmarshal([]byte(out), &secret))
	}
	return secret.Data
}

// clientTLS is nil without a client certificate.
func (r *release) clientTLS() *tls.Config {
	r.t.Helper()
	files := r.secret(r.name + "-client")
	if files == nil {
		return nil
	}
	pair, err := tls.X509KeyPair(files["tls.crt"], files["tls.key"])
	must(r.t, err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(files["ca.crt"])
	return config
}

// post sends JSON to a port of the first pod, with the client certificate, and returns the answer or the error.
func (r *release) post(portAndPath, body, token string) string {
	web := http.Client{Timeout: requestLimit, Transport: &http.Transport{TLSClientConfig: r.clientTLS(), DisableKeepAlives: true}}
	request, err := http.NewRequest(http.MethodPost, "https://"+r.host(0)+portAndPath, strings.NewReader(body))
	must(r.t, err)
	if token != "" {
		request.Header.Set("Authorization", token)
	}
	reply, err := web.Do(request)
	if err != nil {
		return err.Error()
	}
	defer reply.Body.Close()
	answer, _ := io.ReadAll(reply.Body) // the caller finds a short answer wrong
	return string(answer)
}

// wantGatewayLogin logs in to etcd's HTTP/JSON API as APISIX does, and writes a key.
func (r *release) wantGatewayLogin(password string) {
	r.t.Helper()
	r.eventually("a client of the HTTP/JSON API logs in and writes", func() error {
		var login struct{ Token string }
		answer := r.post(":2379/v3/auth/authenticate", fmt.Sprintf(`{"name": "root", "password": %q}`, password), "")
		if json.Unmarshal([]byte(answer), &login) == nil && login.Token != "" {
			if answer = r.post(":2379/v3/kv/put", `{"key": "aw==", "value": "dg=="}`, login.Token); strings.Contains(answer, `"revision"`) {
				return nil
			}
		}
		return errors.New(answer)
	})
}

// load writes unique keys until it is stopped.
type load struct {
	r      *release
	client *clientv3.Client
	stop   func()

	mu     sync.Mutex
	acked  []string
	failed []string
}

func (r *release) write(c *clientv3.Client) *load {
	l := &load{r: r, client: c}
	ctx, cancel := context.WithCancel(r.t.Context())
	var writers sync.WaitGroup
	for range 2 {
		writers.Go(func() {
			for pace := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-pace {
				l.put()
			}
		})
	}
	l.stop = func() { cancel(); writers.Wait() }
	l.awaitWrites()
	return l
}

func (l *load) put() {
	ctx, cancel := context.WithTimeout(context.Background(), requestLimit)
	defer cancel()
	key := "load/" + rand.Text()
	_, err := l.client.Put(ctx, key, "x")
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.failed = append(l.failed, fmt.Sprint(time.Now().Format(time.TimeOnly), " ", err))
	} else {
		l.acked = append(l.acked, key)
	}
}

func (l *load) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acked)
}

func (l *load) awaitWrites() {
	l.r.t.Helper()
	want := l.count() + 100
	l.r.eventually("writes succeed", func() error {
		if n := l.count(); n < want {
			return fmt.Errorf("%d of %d", n, want)
		}
		return nil
	})
}

// wantNoFailure covers the time since the load began.
func (l *load) wantNoFailure() {
	l.r.t.Helper()
	l.awaitWrites()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.failed) > 0 {
		l.r.t.Errorf("%d of %d requests failed: %q", len(l.failed), len(l.failed)+len(l.acked), l.failed[:min(len(l.failed), 5)])
	}
	l.failed = nil
}

// missing stops the load, and counts the acknowledged writes that the cluster lacks.
func (l *load) missing() (n int) {
	l.r.t.Helper()
	l.stop()
	have := map[string]bool{}
	l.r.eventually("reading the keys", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), requestLimit)
		defer cancel()
		all, err := l.client.Get(ctx, "load/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		for i := 0; err == nil && i < len(all.Kvs); i++ {
			have[string(all.Kvs[i].Key)] = true
		}
		return err
	})
	for _, key := range l.acked {
		if !have[key] {
			n++
		}
	}
	return n
}

func (l *load) wantNoLoss() {
	l.r.t.Helper()
	if n := l.missing(); n > 0 {
		l.r.t.Errorf("%d of %d acknowledged writes are lost", n, len(l.acked))
	}
}
