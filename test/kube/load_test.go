//go:build integration

package kube

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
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
	config := clientv3.Config{Logger: zap.NewNop(), Username: user, Password: password, DialTimeout: patience}
	for i := range 3 {
		config.Endpoints = append(config.Endpoints, fmt.Sprintf("q-%d.q-headless.%s.svc.cluster.local:2379", i, r.namespace))
	}
	if out := r.kubectl("get", "secret", "q-client", "--ignore-not-found", "-o", "json"); out != "" {
		var secret struct{ Data map[string][]byte }
		must(r.t, json.Unmarshal([]byte(out), &secret))
		pair, err := tls.X509KeyPair(secret.Data["tls.crt"], secret.Data["tls.key"])
		must(r.t, err)
		config.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
		config.TLS.RootCAs.AppendCertsFromPEM(secret.Data["ca.crt"])
	}
	c, err := clientv3.New(config)
	must(r.t, err)
	r.t.Cleanup(func() { _ = c.Close() })
	return c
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
