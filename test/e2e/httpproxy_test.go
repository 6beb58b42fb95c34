//go:build integration

package e2e

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"strings"
	"sync"
	"testing"
	"time"
)

// metadata is where the AWS SDK asks for credentials. Here it is a mock in the test's namespace.
const metadata = "169.254.169.254"

// TestBehindHTTPProxy: members and the metadata service are reached directly, and the store through the proxy.
// Go never proxies a loopback address, so the test runs itself again in a network namespace
// whose only interface also has other addresses.
func TestBehindHTTPProxy(t *testing.T) {
	t.Parallel()
	if os.Getenv("QUORATE_TEST_PROGRAM") == "" {
		cmd := exec.Command("unshare", "--net", os.Args[0], "-test.run=^TestBehindHTTPProxy$", "-test.v")
		cmd.Env = append(os.Environ(), "QUORATE_TEST_PROGRAM="+program)
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: TestBehindHTTPProxy") {
			t.Fatalf("in a network namespace (needs root and iproute2): %v\n%s", err, out)
		}
		return
	}
	for _, line := range []string{"link set lo up", "addr add 192.0.2.1/24 dev lo", "addr add " + metadata + "/32 dev lo"} {
		ip(t, line)
	}
	var asked sync.Map // by host
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Store(r.Host, true)
		w.WriteHeader(http.StatusForbidden)
	}))
	defer proxy.Close()

	r := newProtectedRig(t)
	r.net = "192.0.2"
	r.env = []string{"HTTP_PROXY=" + proxy.URL, "https_proxy=" + proxy.URL, "HTTPS_PROXY=", "NO_PROXY=", "no_proxy=",
		"AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_EC2_METADATA_DISABLED=false", "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull}
	a, b, c := r.trio()
	for _, h := range []*host{a, b, c} {
		h.start()
	}
	r.voters(60*time.Second, "a", "b", "c")
	asked.Range(func(host, _ any) bool {
		t.Errorf("the proxy was asked for %s", host)
		return true
	})

	listener, err := net.Listen("tcp", metadata+":80")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
		if path.Base(r.URL.Path) != "role" {
			fmt.Fprint(w, "role") // the token, and the list of roles
			return
		}
		fmt.Fprint(w, `{"Code":"Success","AccessKeyId":"a","SecretAccessKey":"b","Token":"c","Expiration":"2099-01-01T00:00:00Z"}`)
	}))

	const bucket = "192.0.2.99:9000"
	_, said, _ := r.quorate("backup", "list", "--cluster", "test", "--store", "s3://b?region=r&endpoint=http://"+bucket)
	if _, proxied := asked.Load(bucket); !proxied {
		t.Errorf("the store was not reached through the proxy: %s", said)
	}
	if _, proxied := asked.Load(metadata); proxied {
		t.Error("the proxy was asked for the machine's credentials")
	}
}
