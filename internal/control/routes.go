package control

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"

	"github.com/quorate/quorate/internal/sys/pki"
)

// route is the least role that may send a request, and what serves it.
type route struct {
	role  pki.Role
	serve http.HandlerFunc
}

// routes is the API, by the patterns of http.ServeMux.
func routes(n Agent) map[string]route {
	page := noSuchPath
	if p, ok := n.(interface{ Page() http.Handler }); ok {
		page = p.Page().ServeHTTP
	}
	return map[string]route{
		"GET /{$}":        {pki.Viewer, page},
		"GET /page/":      {pki.Viewer, page},
		"GET /healthz":    {pki.Viewer, alive},
		"GET /livez":      {pki.Viewer, alive}, // the name that etcd and Kubernetes use
		"GET /readyz":     {pki.Viewer, serveReady(n)},
		"GET /metrics":    {pki.Viewer, n.Metrics().ServeHTTP},
		"GET /v1/report":  {pki.Viewer, serveReport(n)},
		"GET /v1/status":  {pki.Viewer, get(n.Status)},
		"GET /v1/explain": {pki.Viewer, get(n.Explain)},
		"GET /v1/roll":    {pki.Viewer, get(n.NewestRoll)},
		"GET /v1/backups": {pki.Viewer, run(n.Backups)},

		"GET /v1/restorable": {pki.Viewer, run(n.Restorable)},

		"GET /v1/top":       {pki.Viewer, serveTop(n, n.Top)}, // keys need the operator role: see maySeeKeys
		"GET /v1/top/local": {pki.Member, serveTop(n, n.LocalTop)},

		"POST /v1/pause":          {pki.Operator, post(n.Pause)},
		"POST /v1/resume":         {pki.Operator, post(n.Resume)},
		"POST /v1/recover":        {pki.Operator, post(n.Recover)},
		"POST /v1/recover/claim":  {pki.Operator, post(n.Claim)},
		"POST /v1/acknowledge":    {pki.Operator, post(n.Acknowledge)},
		"POST /v1/leave":          {pki.Operator, postOnly(n.Leave)},
		"POST /v1/roll":           {pki.Operator, post(n.Roll)},
		"POST /v1/backup":         {pki.Operator, post(n.Backup)},
		"POST /v1/backup/release": {pki.Operator, post(n.ReleaseBackup)},
		"POST /v1/rewind/preview": {pki.Operator, post(n.PreviewRewind)},
		"POST /v1/rewind":         {pki.Operator, post(n.Rewind)},

		"POST /v1/rewind/prefix/preview":  {pki.Operator, post(n.PreviewPrefix)},
		"POST /v1/rewind/prefix":          {pki.Operator, post(n.RewindPrefix)},
		"POST /v1/rewind/objects/preview": {pki.Operator, post(n.PreviewUndelete)},
		"POST /v1/undelete/preview":       {pki.Operator, post(n.PreviewUndelete)},
		"POST /v1/undelete":               {pki.Operator, post(n.Undelete)},
		"POST /v1/takeover/preview":       {pki.Operator, postEmpty(n.PreviewTakeover)},
		"POST /v1/takeover":               {pki.Operator, post(n.TakeOver)},
		"POST /v1/stores/swap":            {pki.Operator, post(n.SwapStores)},

		"GET /v1/diagnostics": {pki.Operator, serveDiagnostic(n)}, // logs and settings
		"POST /v1/doctor":     {pki.Operator, postEmpty(n.Doctor)},

		"POST /v1/report":         {pki.Member, serveExchange(n)},
		"POST /v1/hold":           {pki.Member, postOnly(n.Hold)},
		"POST /v1/rewind/prepare": {pki.Member, postOnly(n.PrepareRewind)},
	}
}

func get[A any](read func() A) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { answer(w, read(), nil) }
}

func run[A any](do func(context.Context) (A, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		a, err := do(r.Context())
		answer(w, a, err)
	}
}

// postOnly is post for a request without an answer.
func postOnly[Q any](do func(context.Context, Q) error) http.HandlerFunc {
	return post(func(ctx context.Context, q Q) (struct{}, error) { return struct{}{}, do(ctx, q) })
}

// postEmpty is post for a question without arguments.
func postEmpty[A any](do func(context.Context) (A, error)) http.HandlerFunc {
	return post(func(ctx context.Context, _ struct{}) (A, error) { return do(ctx) })
}

func alive(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok\n") }

func noSuchPath(w http.ResponseWriter, r *http.Request) {
	fail(w, http.StatusNotFound, errors.New("no such path: "+r.Method+" "+r.URL.Path))
}

func serveReady(n Agent) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if ok, why := n.Ready(); !ok {
			fail(w, http.StatusServiceUnavailable, errors.New(why))
			return
		}
		alive(w, r)
	}
}

func serveReport(n Agent) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("log") == "now" {
			answer(w, n.ReportNow(), nil)
			return
		}
		report := n.Report()
		report.Caller, _, _ = net.SplitHostPort(r.RemoteAddr) // behind NAT, it differs from the caller's own address
		answer(w, report, nil)
	}
}
