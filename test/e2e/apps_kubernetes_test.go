//go:build integration && long

package e2e

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testutil/apps"
	"github.com/quorate/quorate/internal/testutil/process"
	"github.com/quorate/quorate/internal/top"
)

// kube is a kube-apiserver on the rig's cluster.
type kube struct {
	r      *rig
	base   string
	client *http.Client
}

const configMaps = "/api/v1/namespaces/default/configmaps"

func startKube(t *testing.T, r *rig) *kube {
	program, err := apps.KubeAPIServer(t.Context())
	must(t, err)
	dir, addr := t.TempDir(), r.net+".30"
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	keyFile, tokens := filepath.Join(dir, "key.pem"), filepath.Join(dir, "tokens.csv")
	must(t, os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}), 0o600))
	must(t, os.WriteFile(tokens, []byte("test,admin,1,system:masters\n"), 0o600))
	process.Start(t, program, "--etcd-servers="+strings.Join(r.clientURLs(), ","), "--bind-address="+addr, "--advertise-address="+addr,
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24", "--cert-dir="+dir, "--token-auth-file="+tokens,
		"--service-account-key-file="+keyFile, "--service-account-signing-key-file="+keyFile, "--service-account-issuer=https://"+addr)
	k := &kube{r, "https://" + addr + ":6443", &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}} // self-signed
	r.eventually(time.Minute, "kube-apiserver is ready", func() error { _, err := k.text(http.MethodGet, "/readyz", ""); return err })
	return k
}

func (k *kube) do(ctx context.Context, method, path, body string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, k.base+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer test")
	req.Header.Set("Content-Type", "application/json")
	return k.client.Do(req)
}

func (k *kube) text(method, path, body string) (string, error) {
	ctx, cancel := context.WithTimeout(k.r.t.Context(), 30*time.Second)
	defer cancel()
	resp, err := k.do(ctx, method, path, body)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= 300 {
		err = fmt.Errorf("%s: %s", resp.Status, raw)
	}
	return string(raw), err
}

func (k *kube) create(path, name string) error {
	_, err := k.text(http.MethodPost, path, `{"metadata":{"name":"`+name+`"}}`)
	return err
}

// works creates the last of the ConfigMaps and waits until the watch cache lists them all.
func (k *kube) works(names ...string) time.Duration {
	k.r.t.Helper()
	return k.r.eventually(time.Minute, fmt.Sprint("kube-apiserver lists ", names), func() error {
		if err := k.create(configMaps, names[len(names)-1]); err != nil && !strings.Contains(err.Error(), "AlreadyExists") {
			return err
		}
		list, err := k.text(http.MethodGet, configMaps+"?resourceVersion=0", "")
		if err == nil && slices.ContainsFunc(names, func(n string) bool { return !strings.Contains(list, `"name":"`+n+`"`) }) {
			err = fmt.Errorf("it lists %s", list)
		}
		return err
	})
}

// relists counts how often a watch cache was filled. Each time but the first drops its watchers.
func (k *kube) relists() (sum int) {
	k.r.t.Helper()
	metrics, err := k.text(http.MethodGet, "/metrics", "")
	must(k.r.t, err)
	for line := range strings.Lines(metrics) {
		if strings.HasPrefix(line, "apiserver_watch_cache_initializations_total{") {
			var n int
			_, err := fmt.Sscan(line[strings.LastIndexByte(line, ' '):], &n)
			must(k.r.t, err)
			sum += n
		}
	}
	return sum
}

// showsInTop: kube-apiserver has a watch for each resource, and its writes count under the resource's prefix.
func (k *kube) showsInTop() {
	_, err := k.text(http.MethodPost, configMaps, `{"metadata":{"name":"large"},"data":{"k":"`+strings.Repeat("v", 500_000)+`"}}`)
	must(k.r.t, err)
	a := k.r.nodes["a"]
	a.topShows("kube-apiserver", func(v top.View) bool {
		if len(v.Prefixes) == 0 {
			return false
		}
		first := v.Prefixes[0]
		return first.Prefix == "/registry/configmaps/" && first.BytesIn > 500_000 && first.Events > 0 && v.Clients[0].Watches > 20
	})
	k.r.t.Log(a.topPrints([]string{"/registry/configmaps/"}))
}

// TestKubernetes: a roll after a compaction fails no write and drops no watcher of
// kube-apiserver. After a crash, a replacement and a total loss it goes on without a restart.
func TestKubernetes(t *testing.T) {
	r := rolling(t)
	k := startKube(t, r)
	k.works("first")
	const secrets = "/api/v1/namespaces/default/secrets"
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	quiet, err := k.do(ctx, http.MethodGet, secrets+"?watch=true", "")
	must(t, err)
	defer quiet.Body.Close()
	k.works("first", "second")
	k.works("first", "second", "third")
	k.showsInTop()
	c := r.client(abc...)
	now, err := c.Get(ctx, "k")
	must(t, err)
	_, err = c.Compact(ctx, now.Header.Revision)
	must(t, err)
	relists := k.relists()

	writing, stop := context.WithCancel(ctx)
	defer stop()
	failed := make(chan error, 1)
	go func() {
		var err error
		for i := 0; err == nil && writing.Err() == nil; i++ {
			err = k.create("/api/v1/namespaces/default/serviceaccounts", fmt.Sprint("during-", i))
			time.Sleep(50 * time.Millisecond)
		}
		failed <- err
	}()
	r.rollAll()
	stop()
	if err := <-failed; err != nil {
		t.Errorf("a write during the roll: %v", err)
	}
	must(t, k.create(secrets, "rolled"))
	if event, err := bufio.NewReader(quiet.Body).ReadString('\n'); !strings.Contains(event, `"name":"rolled"`) {
		t.Errorf("the quiet watch says %q, %v", event, err)
	}
	if after := k.relists(); relists == 0 || after != relists {
		t.Errorf("watch caches were filled %d times before the roll and %d after it", relists, after)
	}

	r.crashLeader()
	logBack(t, "leader's crash", k.works("first", "crashed"))
	r.replaceA()
	logBack(t, "replacement", k.works("first", "crashed", "replaced"))
	r.loseAll(r.client("b"))
	logBack(t, "total loss", k.works("first", "crashed", "replaced", "restored"))
}
