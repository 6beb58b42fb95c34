package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/backup/plaintext"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/kinds"
)

// teller is an agent that sends one report and one failure, and keeps the last report that it got.
type teller struct {
	Agent
	own, heard cluster.Report
	failure    error
}

func (*teller) Metrics() http.Handler       { return http.NotFoundHandler() }
func (a *teller) Report() cluster.Report    { return a.own }
func (a *teller) Exchange(r cluster.Report) { a.heard = r }
func (a *teller) Backup(context.Context, BackupRequest) (cluster.Backup, error) {
	return cluster.Backup{}, a.failure
}

func clientOf(t *testing.T, h http.Handler) *Client {
	srv := httptest.NewServer(h)
	t.Cleanup(srv.Close)
	return NewClient(srv.URL, srv.Client())
}

// arrivals returns r as it arrives in a request and in a response.
func arrivals(t *testing.T, r cluster.Report) []cluster.Report {
	a := &teller{own: r}
	answered, err := new(Exchanger).Exchange(t.Context(), clientOf(t, Handler(a)), r)
	if err != nil {
		t.Fatal(err)
	}
	return []cluster.Report{a.heard, answered}
}

const (
	olderFullBucket = "HTTP 403 QuotaExceeded: UnknownError (creating log/1.seg in store s3://b?prefix=p&endpoint=http://h:9000)"
	olderReserve    = "not enough free space in /d: 96 MiB must stay free for etcd"
)

var olderFailures = map[string]cluster.FailureKind{
	"storing a segment: " + olderFullBucket:                                                         {FullStore: "s3://b?prefix=p&endpoint=http://h:9000"},
	"i/o timeout (creating k in store s3://a); HTTP 507 (creating k in store s3://b); correct that": {FullStore: "s3://b"},
	"exit status 1\nHTTP 507 (reading k in store s3://a) (uploading k in store s3://b)":             {FullStore: "s3://a"},
	"write /d (old)/k: no space left on device (creating k in store file:///d (old))":               {FullStore: "file:///d (old)"},
	olderReserve + "; move the store (uploading k in store file:///d)":                              {FullStore: "file:///d", Reserve: true},
	olderReserve: {Reserve: true},
	"write /data/spool: no space left on device (uploading k in store s3://b)": {},
	"HTTP 429 QuotaExceeded: too many (creating k in store s3://b)":            {},
	"HTTP 403 AccessDenied (creating log/507.seg in store s3://b)":             {},
}

func TestFailureKindsOfAnOlderAgent(t *testing.T) {
	for text, want := range olderFailures {
		log := cluster.LogReport{Unable: text, Store: cluster.Lag{Failing: text}, Copy: cluster.Lag{Failing: text}}
		for _, r := range arrivals(t, cluster.Report{Log: &log}) {
			if r.Log.UnableKind != want || r.Log.Store.FailingKind != want || r.Log.Copy.FailingKind != want {
				t.Errorf("%q in a report: got %+v, want %+v", text, r.Log, want)
			}
		}
		older := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusInternalServerError)
			_ = json.NewEncoder(w).Encode(map[string]string{"message": text})
		})
		if _, err := clientOf(t, older).Backup(t.Context(), BackupRequest{}); kinds.Of(err) != want {
			t.Errorf("%q as an error: got %+v, want %+v", text, kinds.Of(err), want)
		}
	}
}

func TestFailureKindsIgnoreTheWording(t *testing.T) {
	for text, want := range map[string]cluster.FailureKind{
		"reworded":      {FullStore: "s3://second"},
		"also reworded": {Reserve: true},
		olderFullBucket: {},
		olderReserve:    {},
	} {
		for _, r := range arrivals(t, cluster.Report{SendsKinds: true, Log: &cluster.LogReport{Unable: text, UnableKind: want}}) {
			if r.Log.UnableKind != want {
				t.Errorf("%q in a report: got %+v, want %+v", text, r.Log.UnableKind, want)
			}
		}
		c := clientOf(t, Handler(&teller{failure: kinds.Mark(errors.New(text), want)}))
		_, err := c.Backup(t.Context(), BackupRequest{})
		if kinds.Of(err) != want || err.Error() != fmt.Sprintf("agent %s: %s", c.base, text) {
			t.Errorf("%q as an error: got %q with %+v, want %+v", text, err, kinds.Of(err), want)
		}
	}
}

// TestNoticeKinds takes the older sentences from today's code, because 0.4.0 still looks for them.
func TestNoticeKinds(t *testing.T) {
	want := []cluster.FaultKind{cluster.FaultOther, cluster.FaultNoOverwrites, cluster.FaultV2Keys, cluster.FaultUnencrypted}
	older := cluster.Report{Name: "a", Notices: []string{"a file has changed", ForbidsOverwrites + "HTTP 403", etcd.ErrV2Keys.Error(), plaintext.Warning + " in the store"}}
	reworded := cluster.Report{Name: "a", Notices: []string{ForbidsOverwrites, "one", "two", "three"}, NoticeKinds: want}
	for _, sent := range []cluster.Report{older, reworded} {
		var n Node
		fill(&n, sent)
		s, err := clientOf(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			answer(w, Status{Nodes: []Node{n}}, nil)
		})).Status(t.Context())
		for i, kind := range want {
			if got := s.Notice(kind); got != sent.Notices[i] {
				t.Errorf("%s in a status: got %q (%v), want %q", kind, got, err, sent.Notices[i])
			}
		}
		for _, r := range arrivals(t, sent) {
			if !slices.Equal(r.NoticeKinds, want) {
				t.Errorf("%q in a report: got %q", r.Notices, r.NoticeKinds)
			}
		}
	}
}
