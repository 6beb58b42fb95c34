package control

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/kinds"
	"github.com/quorate/quorate/internal/status"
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
	fullBucket = "HTTP 403 QuotaExceeded: UnknownError (creating log/1.seg in store s3://b?prefix=p&endpoint=http://h:9000)"
	reserve    = "not enough free space in /d: 96 MiB must stay free for etcd"
)

// A proxy's answer has no kind.
func TestFailureWithoutAKind(t *testing.T) {
	proxy := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, reserve, http.StatusBadGateway) })
	if _, err := clientOf(t, proxy).Backup(t.Context(), BackupRequest{}); err == nil || kinds.Of(err) != (cluster.FailureKind{}) {
		t.Errorf("got %v, with %+v", err, kinds.Of(err))
	}
}

func TestFailureKindsIgnoreTheWording(t *testing.T) {
	for text, want := range map[string]cluster.FailureKind{
		"reworded":      {FullStore: "s3://second"},
		"also reworded": {Reserve: true},
		fullBucket:      {},
		reserve:         {},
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

func TestNoticeKindsIgnoreTheWording(t *testing.T) {
	want := []cluster.FaultKind{cluster.FaultOther, cluster.FaultNoOverwrites, cluster.FaultV2Keys, cluster.FaultUnencrypted}
	for _, r := range arrivals(t, cluster.Report{Notices: []string{"the store forbids overwrites: ", "one", "two", "three"}, NoticeKinds: want}) {
		s := status.Summarize("", 1, []cluster.Report{r}, nil, r.At)
		for i, kind := range want {
			if got := s.Notice(kind); got != r.Notices[i] {
				t.Errorf("%s: got %q, want %q", kind, got, r.Notices[i])
			}
		}
	}
}
