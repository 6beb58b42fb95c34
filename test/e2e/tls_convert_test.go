//go:build integration

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
	"github.com/quorate/quorate/internal/top"
)

// conversionIs waits until a converting host's status passes the check.
func (h *host) conversionIs(what string, ok func(status.Conversion) bool) {
	h.r.t.Helper()
	h.r.eventually(3*time.Minute, what, func() error {
		s, err := h.status()
		if err == nil && (s.Conversion == nil || s.Healthy < s.Size || !ok(*s.Conversion)) {
			err = fmt.Errorf("%s: %s; %+v", s.State, s.Reason, s.Conversion)
		}
		return err
	})
}

func (h *host) converted() {
	h.r.t.Helper()
	h.conversionIs("every peer port uses TLS", func(c status.Conversion) bool { return c.Stage == status.ConversionClients })
}

func (h *host) conversionWaits(why string) {
	h.r.t.Helper()
	h.conversionIs("the conversion waits: "+why, func(c status.Conversion) bool {
		return c.Stage == status.ConversionPrepare && strings.Contains(c.WaitingFor, why)
	})
}

// refusesToRun checks that the agent exits as for bad input, and names the cause.
func (h *host) refusesToRun(cause string, flags ...string) {
	h.r.t.Helper()
	h.r.fails(2, cause, append([]string{"run"}, h.args(flags...)...)...)
}

// servesPlain reports whether a port answers a request without TLS.
func (h *host) servesPlain(port int, path string) bool {
	reply, err := (&http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}).Get(h.url(port) + path)
	if err != nil {
		return false
	}
	reply.Body.Close()
	return reply.StatusCode == http.StatusOK
}

// TestConvertToTLS takes a plain cluster the whole way, with the mistakes and crashes that may
// come on it, and replaces a member at the end.
func TestConvertToTLS(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a, b, c := r.trio()
	startAll(a, b, c)
	r.voters(time.Minute, "a", "b", "c")
	plain := r.client("a", "b", "c")
	r.put(plain, "k", "before")
	dir, other := filepath.Join(r.dir, "ca"), filepath.Join(r.dir, "other")
	r.does("tls", "init", dir)
	r.does("tls", "init", other)
	replaceFile(t, other+"/ca.crt", dir+"/ca.crt") // only its peer CA differs
	replaceFile(t, other+"/ca.key", dir+"/ca.key")
	secure, convert := []string{"--tls-dir", dir}, []string{"--tls-dir", dir, "--tls-convert"}

	c.term()
	c.refusesToRun("add --tls-convert", secure...)
	c.start(convert...)
	c.conversionWaits("restart the agent of a")
	a.term()
	a.start("--tls-dir", other, "--tls-convert")
	r.voters(time.Minute, "a", "b", "c")
	b.killAgent() // its etcd runs on, without certificates
	b.refusesToRun("add --tls-convert", secure...)
	b.start(convert...)
	c.conversionWaits("a cannot use TLS with b: x509: certificate signed by unknown authority")

	// What a crash leaves between a member's update and its restart.
	members, err := plain.MemberList(t.Context())
	must(t, err)
	for _, m := range members.Members {
		if m.Name == "c" {
			_, err = plain.MemberUpdate(t.Context(), m.ID, []string{"https://" + c.addr + ":2380"})
			must(t, err)
		}
	}
	c.conversionIs("c follows its entry", func(c status.Conversion) bool { return c.Converted == 1 })
	a.term()
	a.start(convert...)
	r.voters(time.Minute, "a", "b", "c")
	pids := watchPIDs(t, a, b, c)
	c.converted()
	if got := pids.generations(); got != "a2 b2 c1" || pids.together != "" {
		t.Errorf("etcds so far: %s; down at once: %q", got, pids.together)
	}

	r.put(plain, "k", "plain")
	c.conversionIs("the plain client is listed", func(c status.Conversion) bool {
		return len(c.Uncounted) == 0 && slices.ContainsFunc(c.PlainClients, func(p cluster.PlainClient) bool { return p.Open > 0 })
	})
	viewer := r.issued(dir, "viewer", "prometheus")
	// The status can be degraded until the leader has probed the member that restarted last.
	r.eventually(10*time.Second, "the status is healthy and shows the conversion", func() error {
		out, errOut, code := r.quorate("status", c.agentFlag(), "--tls-dir", viewer)
		if code != 0 {
			return fmt.Errorf("exit code %d\n%s%s", code, out, errOut)
		}
		return containsAll(out, []string{"stage clients: 3 of 3", "remove --tls-convert from a, b, c", "(connected)"})
	})
	plain.Close()
	c.wantOwnAddress(40, c.url(2379), &http.Transport{}, "", "--tls-dir", viewer)
	relayed, through := r.clientFrom(41, clientv3.Config{Endpoints: []string{c.url(2379)}})
	_, err = through.Get(posing(t.Context()), "k")
	must(t, err)
	through.Close()
	c.topShows("a plain client", func(v top.View) bool { return loadOf(v, relayed).Requests == 1 }, "--tls-dir", viewer)

	b.wipe()
	b.refusesToRun("tls_omitted")
	b.start(convert...)
	b.converted()
	if log := b.log(); strings.Contains(log[strings.LastIndex(log, "join_start"):], "restart_now") {
		t.Error("the replacement has joined in plain text")
	}

	a.term()
	a.refusesToRun("cannot go back to plain text")
	a.start(secure...)
	b.converted()
	b.killAgent() // its etcd still serves plain clients
	b.start(secure...)
	r.eventually(time.Minute, "b's etcd restarts", func() error {
		if b.servesPlain(2379, "/version") {
			return errors.New("it serves plain clients")
		}
		return nil
	})
	r.secureVoters(viewer, a, b, c)
	c.term()
	c.start(secure...)
	r.secureVoters(viewer, a, b, c)
	for _, h := range []*host{a, b, c} {
		if h.servesPlain(2378, "/healthz") || h.servesPlain(2379, "/version") || h.servesPlain(2380, "/version") {
			t.Errorf("%s still serves plain text", h.name)
		}
	}
	files := pki.Issued(r.issued(dir, "client", "app"))
	files.ServerName = a.addr
	r.secure = files.Client()
	r.wantValue(r.client("a"), "k", "plain")
}

// TestConvertAnAdoptedEtcd: an external etcd serves both kinds of client, at its extra address too.
func TestConvertAnAdoptedEtcd(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a, etcd, extra := r.machine("a", 11), etcdbin.Etcd(t, etcdbin.V35), &host{r: r, addr: r.net + ".99"}
	r.list("a")
	stop := a.oldService(nil, etcd, "--name=a", "--data-dir="+a.oldDir(), "--listen-client-urls="+a.url(2379)+","+extra.url(2379),
		"--advertise-client-urls="+a.url(2379), "--listen-peer-urls="+a.url(2380), "--initial-advertise-peer-urls="+a.url(2380), "--initial-cluster=a="+a.url(2380))
	dir := filepath.Join(r.dir, "ca")
	r.does("tls", "init", dir)
	r.flags = append(r.flags, "--etcd", etcd, "--etcd-data-dir", a.oldDir(), "--tls-dir", dir, "--tls-names", extra.addr)
	a.refusesToRun("cannot serve plain and TLS clients", "--tls-convert", "--etcd", etcdbin.Etcd(t, etcdbin.V34))
	a.start("--tls-convert")
	a.conversionWaits("stop the old etcd service on a")
	r.put(r.client("a"), "k", "v")
	stop()
	a.conversionIs("status does not claim to know the clients", func(c status.Conversion) bool {
		return c.Stage == status.ConversionClients && slices.Equal(c.Uncounted, []string{"a"})
	})
	app := pki.Issued(r.issued(dir, "client", "app"))
	servesTLS := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+extra.addr+":2379/version", nil)
		reply, err := app.HTTPClient(0).Do(request)
		if err == nil {
			reply.Body.Close()
		}
		return err
	}
	r.eventually(time.Minute, "the extra address serves TLS", servesTLS)
	r.wantValue(r.client("a"), "k", "v")
	if !extra.servesPlain(2379, "/version") {
		t.Error("the extra address serves no plain client")
	}
	a.term()
	a.start()
	r.eventually(time.Minute, "the extra address serves TLS", servesTLS)
	if extra.servesPlain(2379, "/version") {
		t.Error("the extra address still serves plain clients")
	}
}

// TestOnlyMemberChangesItsScheme: a cluster of one needs no conversion.
func TestOnlyMemberChangesItsScheme(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a, dir := r.machine("a", 11), filepath.Join(r.dir, "ca")
	r.list("a")
	a.start()
	r.voters(time.Minute, "a")
	a.term()
	r.does("tls", "init", dir)
	a.start("--tls-dir", dir)
	agent := control.NewClient("https://"+a.addr+":2378", pki.Issued(r.issued(dir, "viewer", "v")).HTTPClient(10*time.Second))
	r.eventually(time.Minute, "its entry has https", func() error {
		report, err := agent.Report(t.Context())
		if err == nil && !slices.ContainsFunc(report.Members, cluster.Member.UsesTLS) {
			err = fmt.Errorf("%+v", report.Members)
		}
		return err
	})
}
