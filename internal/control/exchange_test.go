package control

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// partner is another agent, and the way to it.
type partner struct {
	leaver
	own, heard      cluster.Report
	api             http.Handler
	bytes, requests int
}

func (p *partner) Report() cluster.Report    { return p.own }
func (p *partner) Exchange(r cluster.Report) { p.heard = r }

func (p *partner) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	p.api.ServeHTTP(w, r)
	p.bytes, p.requests = p.bytes+int(r.ContentLength)+w.Body.Len(), p.requests+1
	return w.Result(), nil
}

// released serves an exchange as 0.2.0 does.
func (p *partner) released(w http.ResponseWriter, r *http.Request) {
	p.heard = cluster.Report{}
	if err := decode(w, r, &p.heard); err != nil {
		fail(w, unreadable(err), err)
		return
	}
	answer(w, p.own, nil)
}

func longReport() cluster.Report {
	r := cluster.Report{Name: rand.Text()}
	for range 100 {
		r.Notices = append(r.Notices, rand.Text())
		r.NoticeKinds = append(r.NoticeKinds, cluster.FaultOther)
	}
	return r
}

func TestExchangesShrink(t *testing.T) {
	p, ours := &partner{own: longReport()}, longReport()
	c := NewClient("http://a:2378", &http.Client{Transport: p})
	var e Exchanger
	restart := func() { p.api = Handler(p) }
	for _, step := range []struct {
		name     string
		change   func()
		requests int
		small    bool
	}{
		{"the first", restart, 1, false},
		{"the second", nil, 1, true},
		{"a field goes", func() { ours.Name = "" }, 1, true},
		{"after a restart", restart, 2, false},
		{"on the new base", nil, 1, true},
		{"all changes", func() { p.own = longReport() }, 1, false},
		{"the base is replaced", nil, 1, false},
		{"on the replacement", nil, 1, true},
		{"after a downgrade", func() { p.api = http.HandlerFunc(p.released) }, 2, false},
		{"with 0.2.0", nil, 1, false},
		{"after an upgrade", restart, 1, false},
		{"at last", nil, 1, true},
	} {
		if step.change != nil {
			step.change()
		}
		p.bytes, p.requests, p.own.Age, ours.Age = 0, 0, p.own.Age+1, ours.Age+7
		theirs, err := e.Exchange(t.Context(), c, ours)
		if err != nil || !reflect.DeepEqual(theirs, p.own) || !reflect.DeepEqual(p.heard, ours) {
			t.Fatalf("%s: the reports have not arrived as sent: %v", step.name, err)
		}
		if p.requests != step.requests || p.bytes < 500 != step.small {
			t.Errorf("%s: %d bytes in %d requests", step.name, p.bytes, p.requests)
		}
	}
	if theirs, err := c.Exchange(t.Context(), ours); err != nil || !reflect.DeepEqual(theirs, p.own) {
		t.Errorf("a caller of 0.2.0 does not get the report: %v", err)
	}
	for body, want := range map[string]int{"\x20broken": 400, string(binary.AppendUvarint(nil, maxBody+1)): 413} {
		if r, err := c.send(t.Context(), "POST", "/v1/report", []byte(body), http.Header{baseHeader: {e.base.name}}); err != nil || r.code != want {
			t.Errorf("%q: status %d, want %d: %v", body, r.code, want, err)
		}
	}
}

func TestBaseOfAnySize(t *testing.T) {
	for _, size := range []int{0, 1, 3000, 30000} {
		text := []byte(strings.Repeat(rand.Text(), size))
		b := newBase(text, nil)
		//lint:ignore SA1019 as in Exchanger.send
		if got, err := expand(b.request, b.request.Encode(nil, text)); err != nil || !bytes.Equal(got, text) {
			t.Errorf("%d bytes come back as %d: %v", len(text), len(got), err)
		}
	}
}

func TestBasesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := bases{byName: map[string]usedBase{}}
		for i := range mostBases + 1 {
			if added := all.add(base{name: fmt.Sprint(i)}); added != (i < mostBases) {
				t.Fatalf("base %d: added %t", i, added)
			}
		}
		time.Sleep(2 * baseKept)
		all.use("0")
		if !all.add(base{name: "late"}) || len(all.byName) != 2 {
			t.Errorf("%d bases are kept, want the two in use", len(all.byName))
		}
	})
}
