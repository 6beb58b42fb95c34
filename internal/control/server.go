package control

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/kinds"
	"github.com/quorate/quorate/internal/sys/async"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/top"
)

// Agent is the agent behind the API. All methods are safe for concurrent use;
// the reading ones return at once, from what the last round has published. An
// order whose asker has gone does not reach it.
type Agent interface {
	Report() cluster.Report
	// ReportNow is Report, except that it reads where the Raft log ends now.
	ReportNow() cluster.Report
	// Exchange takes note of another agent's report.
	Exchange(cluster.Report)
	Status() Status
	Explain() Explanation
	// Ready says whether this node is a voter in a healthy cluster, or why not.
	Ready() (ok bool, why string)
	Metrics() http.Handler

	// Pause takes the maintenance lock and Resume releases it.
	Pause(context.Context, PauseRequest) (PauseAnswer, error)
	Resume(context.Context, ResumeRequest) (cluster.Lock, error)
	Recover(context.Context, RecoverRequest) (cluster.Verdict, error)
	Leave(context.Context, LeaveRequest) error
	// Roll orders, cancels or plans a roll; it does not wait for its end.
	Roll(context.Context, RollRequest) (RollAnswer, error)
	NewestRoll() cluster.Roll
	// Hold blocks until no proposal is under way in this node's etcd. ErrRefused:
	// its etcd cannot hold.
	Hold(context.Context, HoldRequest) error
	// Backup blocks until a backup is good, or has failed.
	Backup(context.Context, BackupRequest) (cluster.Backup, error)
	Backups(context.Context) ([]cluster.Backup, error)
	Restorable(context.Context) (Restorable, error)

	// The methods of a rewind block for as long as a restore takes.
	PreviewRewind(context.Context, RewindQuery) (RewindPreview, error)
	Rewind(context.Context, RewindRequest) (RewindAnswer, error)
	// PrepareRewind restores the record's seed beside this node's live data. The leader's agent
	// asks it of every voter.
	PrepareRewind(context.Context, cluster.Charter) error
	PreviewPrefix(context.Context, PrefixQuery) (PrefixPreview, error)
	RewindPrefix(context.Context, PrefixRequest) (PrefixAnswer, error)
	PreviewUndelete(context.Context, UndeleteQuery) (UndeletePreview, error)
	Undelete(context.Context, PrefixRequest) (UndeleteAnswer, error)
	// Claim asks the current epoch's members, through the store, whether they object to a recovery.
	// It takes a few seconds, and authorizes nothing.
	Claim(context.Context, ClaimRequest) (ClaimAnswer, error)
	// Acknowledge closes every loss that the agent knows of.
	Acknowledge(context.Context, AcknowledgeRequest) (AcknowledgeAnswer, error)
	// PreviewTakeover says what a recovery from the copy would find. It changes nothing.
	PreviewTakeover(context.Context) (TakeoverPreview, error)
	// TakeOver makes the copy the store, and authorizes a recovery there.
	TakeOver(context.Context, TakeoverRequest) (cluster.Verdict, error)
	// SwapStores makes the copy the store of a running cluster.
	SwapStores(context.Context, SwapRequest) (SwapAnswer, error)
	// ReleaseBackup returns the snapshot that had the name. ErrRefused: none has it.
	ReleaseBackup(context.Context, ReleaseRequest) (cluster.Backup, error)
	// Top asks every member's agent who loads etcd. It returns within a few seconds, and says whose load is unknown.
	Top(context.Context) top.View
	// LocalTop asks this node's etcd.
	LocalTop(context.Context) top.Local
	// Diagnostic returns in bounded time, even if the disk or the store hangs.
	Diagnostic(ctx context.Context, part string) Diagnostic
	// Doctor returns the JSON output of `quorate doctor`, run with the agent's settings, user and environment.
	Doctor(context.Context) (json.RawMessage, error)
}

// PauseAnswer is the lock that was taken, and the holder's own one that was in
// force until then: to pause anew may also shorten.
type PauseAnswer struct {
	cluster.Lock
	Replaces *cluster.Lock `json:"replaces,omitempty"`
}

// ErrRefused marks what a caller asked for and the node's state forbids: 409.
var ErrRefused = errors.New("refused")

// ErrMoved marks what was passed on to a node that is not the keeper (any more),
// and nothing has been done: 421.
var ErrMoved = errors.New("moved")

// maxBody bounds a request: a report of a large cluster is some tens of KiB.
const maxBody = 1 << 20

// bodyLimit is how long a request may take to arrive: who sends a byte now and
// then must not hold a connection for ever.
const bodyLimit = 10 * time.Second

// prompt gives its client answerLimit to read the answer, from when that begins:
// what comes before it may take long, and nothing here streams.
type prompt struct {
	http.ResponseWriter
	begun bool
}

// answerLimit is how long a client may take to read: one that never does must not
// hold its connection, and what waits to be sent on it, for ever.
const answerLimit = 10 * time.Second

func (w *prompt) begin() {
	if !w.begun {
		w.begun = true
		_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(answerLimit))
	}
}

func (w *prompt) WriteHeader(code int) {
	w.begin()
	w.ResponseWriter.WriteHeader(code)
}

func (w *prompt) Write(b []byte) (int, error) {
	w.begin()
	return w.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (w *prompt) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Handler serves the agent API for n. A web page that somebody's browser shows
// cannot make it do anything: a cross-origin POST is refused, with 403.
func Handler(n Agent) http.Handler {
	mux, all := http.NewServeMux(), routes(n)
	all["/"] = route{pki.Viewer, func(w http.ResponseWriter, r *http.Request) {
		if other := otherMethod(mux, r); other != "" {
			w.Header().Set("Allow", other)
			fail(w, http.StatusMethodNotAllowed, errors.New(r.Method+" "+r.URL.Path+": want "+other))
			return
		}
		noSuchPath(w, r)
	}}
	for pattern, r := range all {
		mux.Handle(pattern, r.serve)
	}
	guard := http.NewCrossOriginProtection()
	guard.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fail(w, http.StatusForbidden, errors.New("cross-origin requests are not allowed"))
	}))
	guarded := guard.Handler(authorize(mux, all, n))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 { // and no ReadTimeout: that would end a handler that takes long
			c := http.NewResponseController(w)
			_ = c.SetReadDeadline(time.Now().Add(bodyLimit)) // only a test's recorder cannot
			_ = c.SetWriteDeadline(time.Time{})              // the last answer's: "100 Continue" comes before this one
		}
		guarded.ServeHTTP(&prompt{ResponseWriter: w}, r)
	})
}

// isSenders says that the report is of the machine that has sent it, as far as
// certificates tell: an agent's names its host, or nobody could ask that agent. An
// application's, which opens etcd and so this port too, does not.
func isSenders(r cluster.Report, by *tls.ConnectionState) bool {
	if by == nil || len(by.PeerCertificates) == 0 { // clients need none
		return true
	}
	u, err := url.Parse(r.PeerURL)
	return err == nil && by.PeerCertificates[0].VerifyHostname(u.Hostname()) == nil
}

// otherMethod is the one by which the path can be asked, if there is one: the
// catch-all keeps the mux from saying so itself.
func otherMethod(mux *http.ServeMux, r *http.Request) string {
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		if _, pattern := mux.Handler(&http.Request{Method: method, URL: r.URL, Host: r.Host}); pattern != "/" {
			return method
		}
	}
	return ""
}

func post[Q, A any](do func(context.Context, Q) (A, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var q Q
		if err := decode(w, r, &q); err != nil {
			fail(w, unreadable(err), err)
			return
		}
		if err := checkNames(q); err != nil {
			fail(w, http.StatusBadRequest, err)
			return
		}
		if isOrder(q) && askerGone(r.Context()) {
			answer(w, nil, fmt.Errorf("%w: the client disconnected, so nothing was done", ErrRefused))
			return
		}
		a, err := do(r.Context(), q)
		if err == nil {
			recordOrder(r.Context(), q)
		}
		answer(w, a, err)
	}
}

// isOrder says that a request changes something: who has given up hope of an
// answer, and may have ordered the opposite since, wants it no more.
func isOrder(q any) bool {
	switch q := q.(type) {
	case nil, cluster.Report, cluster.Charter, RewindQuery, PrefixQuery, UndeleteQuery, struct{}, ClaimRequest, HoldRequest: // a hold ends by itself, and must not lose time
		return false
	case RollRequest:
		return !q.Plan
	}
	return true
}

// goneWithin is how long the end of a connection that has come already may take
// to be seen, on a busy machine too. Only people's orders and backups wait for it.
const goneWithin = 100 * time.Millisecond

// askerGone looks whether nobody waits any more. An agent that was held up finds
// the request and the connection's end together, and the server sees the end only
// after the body has been read. Whoever shuts only the sending half has gone too.
func askerGone(ctx context.Context) bool {
	for {
		began := time.Now()
		if async.Within(ctx.Done(), goneWithin) || ctx.Err() != nil {
			return true
		}
		if time.Since(began) < 3*goneWithin { // else we were held up just now
			return false
		}
	}
}

// unreadable is the code for a request that decode could not take.
func unreadable(err error) int {
	if large := (*http.MaxBytesError)(nil); errors.As(err, &large) {
		return http.StatusRequestEntityTooLarge
	}
	return http.StatusBadRequest
}

func readBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxBody))
	if err == nil {
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // the answer may take longer
	}
	return body, err
}

func decode(w http.ResponseWriter, r *http.Request, into any) error {
	body, err := readBody(w, r)
	if err != nil || len(body) == 0 {
		return err
	}
	return json.Unmarshal(body, into)
}

func answer(w http.ResponseWriter, v any, err error) {
	switch {
	case errors.Is(err, ErrRefused):
		fail(w, http.StatusConflict, err)
	case errors.Is(err, ErrMoved):
		fail(w, http.StatusMisdirectedRequest, err)
	case err != nil:
		fail(w, http.StatusInternalServerError, err)
	default:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(v) // the client has gone: nothing to do
	}
}

func fail(w http.ResponseWriter, code int, err error) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(Error{Message: err.Error(), Kind: kinds.Of(err)})
}
