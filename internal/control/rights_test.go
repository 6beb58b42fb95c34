package control

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/pki"
)

// warden takes a certificate's name for its role.
type warden struct {
	leaver
	orders []string
}

func (*warden) RoleOf(c []*x509.Certificate) pki.Role { return pki.Role(c[0].Subject.CommonName) }
func (w *warden) Ordered(o Order)                     { w.orders = append(w.orders, o.String()) }
func (*warden) Report() cluster.Report                { return cluster.Report{Host: "a.example"} }

func (*warden) Roll(_ context.Context, q RollRequest) (RollAnswer, error) {
	if q.Force {
		return RollAnswer{}, ErrRefused
	}
	return RollAnswer{}, nil
}

func as(role, route, body string) *http.Request {
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, strings.TrimSuffix(path, "{$}"), strings.NewReader(body))
	r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{Subject: pkix.Name{CommonName: role}}}}
	return r
}

// TestRights tries every route with every role.
func TestRights(t *testing.T) {
	const reads, changes, internal = "viewer operator member", "operator member", "member"
	allowed := map[string]string{
		"GET /{$}": reads, "GET /page/": reads, "GET /healthz": reads, "GET /livez": reads, "GET /readyz": reads, "GET /metrics": reads,
		"GET /v1/report": reads, "GET /v1/status": reads, "GET /v1/explain": reads, "GET /v1/roll": reads, "GET /v1/backups": reads,
		"GET /v1/restorable": reads, "GET /v1/top": reads, "GET /v1/top/local": internal,
		"POST /v1/pause": changes, "POST /v1/resume": changes, "POST /v1/recover": changes, "POST /v1/leave": changes, "POST /v1/roll": changes,
		"POST /v1/recover/claim": changes, "POST /v1/acknowledge": changes, "POST /v1/backup": changes, "POST /v1/backup/release": changes, "POST /v1/rewind": changes, "POST /v1/rewind/preview": changes,
		"POST /v1/rewind/prefix": changes, "POST /v1/rewind/prefix/preview": changes, "POST /v1/rewind/objects/preview": changes, "POST /v1/undelete": changes, "POST /v1/undelete/preview": changes,
		"POST /v1/takeover": changes, "POST /v1/takeover/preview": changes, "POST /v1/stores/swap": changes,
		"GET /v1/diagnostics": changes,
		"POST /v1/doctor":     changes,
		"POST /v1/report":     internal, "POST /v1/hold": internal, "POST /v1/rewind/prepare": internal,
	}
	all := routes(&warden{})
	if served := slices.Sorted(maps.Keys(all)); !slices.Equal(served, slices.Sorted(maps.Keys(allowed))) {
		t.Errorf("the API serves %q: give each route a role here", served)
	}
	allowed["POST /v1/new"], allowed["GET /v1/new"] = "", ""
	for route, roles := range allowed {
		for _, role := range []string{"client", "viewer", "operator", "member", "unknown"} {
			reached, mux, w := false, http.NewServeMux(), httptest.NewRecorder()
			mux.HandleFunc(route, func(http.ResponseWriter, *http.Request) { reached = true })
			authorize(mux, all, &warden{}).ServeHTTP(w, as(role, route, ""))
			want := slices.Contains(strings.Fields(roles), role)
			if reached != want {
				t.Errorf("%s as %s: reached %v", route, role, reached)
			}
			if w = httptest.NewRecorder(); !want && roles != "" {
				if Handler(&warden{}).ServeHTTP(w, as(role, route, "")); w.Code != http.StatusForbidden {
					t.Errorf("%s as %s: code %d", route, role, w.Code)
				}
			}
		}
	}
}

// TestForeignHost: a page whose name was pointed at the agent has a matching Origin.
func TestForeignHost(t *testing.T) {
	for _, c := range []struct {
		host, header string
		left         int
	}{
		{"evil.example:2378", "Origin", 0},
		{"evil.example:2378", "Sec-Fetch-Site", 0},
		{"balancer.example:2378", "", 1},
		{"a.example:2378", "Origin", 1},
		{"localhost:2378", "Origin", 1},
		{"[::1]:2378", "Origin", 1},
	} {
		a, r := &warden{}, httptest.NewRequest("POST", "http://"+c.host+"/v1/leave", nil)
		if c.header != "" {
			r.Header.Set(c.header, map[string]string{"Origin": "http://" + c.host, "Sec-Fetch-Site": "same-origin"}[c.header])
		}
		if Handler(a).ServeHTTP(httptest.NewRecorder(), r); a.left != c.left {
			t.Errorf("%+v: left %d times", c, a.left)
		}
	}
}

func TestOrdersAreRecordedOnce(t *testing.T) {
	for _, c := range []struct{ role, body, want string }{
		{"operator", `{"kind":"restart","by":"ann@x","reason":"new\nflags"}`, `order: roll (restart), with certificate "operator", by "ann@x", from 192.0.2.1: "new\nflags"`},
		{"operator", `{"cancel":true,"passed_on":true}`, `order: cancel roll, with certificate "operator", from 192.0.2.1`},
		{"member", `{"kind":"restart","passed_on":true}`, ""},
		{"operator", `{"kind":"restart","plan":true}`, ""},
		{"operator", `{"cancel":true,"force":true}`, ""}, // refused
		{"viewer", `{"kind":"restart"}`, ""},
	} {
		a := &warden{}
		Handler(a).ServeHTTP(httptest.NewRecorder(), as(c.role, "POST /v1/roll", c.body))
		if got := strings.Join(a.orders, "\n"); got != c.want {
			t.Errorf("%s as %s: recorded %s", c.body, c.role, got)
		}
	}
	for want, q := range map[string]any{
		"pause for 0s": PauseRequest{Holder: "ann"}, "resume": ResumeRequest{Holder: "ann"}, "leave": LeaveRequest{By: "ann"}, "undo leave": LeaveRequest{By: "ann", Undo: true},
		"recover without b, c": RecoverRequest{By: "ann", Lost: []string{"b", "c"}}, "rewind epoch 2": RewindRequest{By: "ann", Epoch: 2},
	} {
		if o, _ := orderOf(q); o.Command != want || o.By != "ann" {
			t.Errorf("%+v is recorded as %+v", q, o)
		}
	}
}
