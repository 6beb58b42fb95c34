//go:build integration

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/testutil/tier"
)

// TestFailover kills the leader's etcd under traffic, with mutual TLS and one released agent.
// A follower is told to start an election at most once per kill, the history is linearizable,
// and a repeated message does nothing.
func TestFailover(t *testing.T) {
	t.Parallel()
	ca, r := newAuthority(t), newRig(t)
	a, b, c := r.trio()
	c.program = releasedProgram(t, lastRelease)
	ca.issue("node", 10, a.addr, b.addr, c.addr, "127.0.0.1")
	files := etcd.TLSFiles{Cert: ca.file("node"), Key: ca.file("node-key"), CA: ca.file("ca")}
	for _, prefix := range []string{"--", "--peer-"} {
		r.flags = append(r.flags, prefix+"cert-file", files.Cert, prefix+"key-file", files.Key, prefix+"trusted-ca-file", files.CA, prefix+"client-cert-auth")
	}
	r.flags = append(r.flags, "--dead-after", "5m")
	r.secure = ca.client("node")
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: r.secure}}
	secure := func(h *host, port int) string { return strings.Replace(h.url(port), "http:", "https:", 1) }

	// settled waits for three healthy voters, led by a current agent.
	settled := func() (leader *host, reports map[*host]cluster.Report) {
		r.eventually(time.Minute, "a current agent leads three healthy voters", func() (err error) {
			ctx, cancel := brief()
			defer cancel()
			leader, reports = nil, map[*host]cluster.Report{}
			for _, h := range []*host{a, b, c} {
				if reports[h], err = control.NewClient(secure(h, 2378), web).Report(ctx); err != nil {
					return err
				}
				if rep := reports[h]; !rep.Ready || rep.Etcd.PID != h.etcdPID() || rep.Etcd.Term != reports[a].Etcd.Term {
					return fmt.Errorf("%s: %s", h.name, rep.Reason)
				} else if rep.Keeper {
					leader = h
				}
			}
			if leader == c {
				_, err = r.client("c").MoveLeader(ctx, uint64(reports[a].Etcd.MemberID))
			}
			if leader == nil || leader == c {
				return errors.Join(errors.New("not yet"), err)
			}
			return nil
		})
		return leader, reports
	}
	etcdsSaid := func(text string) (n int) {
		for _, h := range r.nodes {
			log, _ := os.ReadFile(filepath.Join(h.dataDir(), "etcd.log"))
			n += strings.Count(string(log), text)
		}
		return n
	}
	const asked, received = "asked a follower to start an election", "received MsgTimeoutNow"

	startAll(a, b, c)
	settled()
	f := startTraffic(t, 50, 256, r.secure, secure(a, 2379), secure(b, 2379), secure(c, 2379))
	var last etcd.Nomination
	// On an overloaded machine Raft may hold its own election first.
	kills, fast, want := 0, 0, tier.Pick(2, 100)
	for ; fast < want; kills++ {
		if kills > 2*want+10 {
			t.Fatalf("only %d of %d kills were followed by a fast failover", fast, kills)
		}
		leader, reports := settled()
		led, before, heard := reports[leader].Etcd, strings.Count(leader.log(), asked), etcdsSaid(received)
		leader.killEtcd()
		leader.restarted(led.PID)
		r.writesContinue(f.client)
		sent, got := strings.Count(leader.log(), asked)-before, etcdsSaid(received)-heard
		if sent > 1 || got > 1 {
			t.Errorf("after one kill, %d messages were sent and %d received", sent, got)
		}
		fast += min(sent, got)
		last = etcd.Nomination{Cluster: led.ClusterID, From: led.MemberID, To: reports[c].Etcd.MemberID, Term: led.Term}
		leader.killAgent() // the next agent adopts etcd, and has no restart back-off
		leader.start()
	}
	settled()
	f.end()
	f.readAll()
	t.Logf("%d kills, %d fast failovers, %d acknowledged puts, %d failed requests", kills, fast, len(f.puts), f.failures())
	if got := f.linearizable(); got != porcupine.Ok || len(f.broken) > 0 {
		t.Errorf("linearizability: %s; watches: %q", got, f.broken)
	}

	const ignored = "ignored a MsgTimeoutNow message with lower term"
	before := etcdsSaid(ignored)
	must(t, etcd.Nominate(t.Context(), secure(c, 2380), files, last))
	r.eventually(10*time.Second, "a message for a past term is ignored", func() error {
		if etcdsSaid(ignored) == before {
			return errors.New("not logged")
		}
		return nil
	})
	noTerm, foreign := last, last
	noTerm.Term, foreign.Cluster = 0, last.Cluster+1
	for n, want := range map[etcd.Nomination]string{noTerm: "term is unknown", foreign: "412"} {
		if err := etcd.Nominate(t.Context(), secure(c, 2380), files, n); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", n, err, want)
		}
	}
}

// readAll adds a read of every key to the history, so that a lost write cannot go unnoticed.
func (f *traffic) readAll() {
	at := time.Since(f.began)
	all, err := f.client.Get(f.t.Context(), "traffic/", clientv3.WithPrefix())
	must(f.t, err)
	values := map[string]int64{}
	for _, kv := range all.Kvs {
		values[string(kv.Key)], _ = strconv.ParseInt(string(kv.Value), 10, 64)
	}
	for n := range int64(trafficKeys) {
		f.note(&f.reads, op{key: key(n)}, values[key(n)], at, time.Since(f.began), nil)
	}
}
