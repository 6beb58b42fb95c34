package control

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/sys/clock"
)

const (
	// proofHeader holds "TIME.MAC" in a request, and a MAC of that in its response.
	proofHeader = "Quorate-Proof"
	// proofLife bounds replays, and so also the difference between two agents' clocks.
	proofLife   = 5 * time.Minute
	reloadPause = 5 * time.Second
)

// agentRoutes are all that the secret opens. Anyone who can read the store has it, perhaps without
// the keys of the backups.
var agentRoutes = []string{"POST /v1/report", "POST /v1/backup", "GET /v1/top/local"}

var (
	// ErrProofRejected marks a request that another agent did not accept as an agent's.
	ErrProofRejected = fmt.Errorf("%w: it does not accept this agent; both need the same --store and --cluster, access to that store, and clocks within %s", ErrRefused, proofLife)
	// ErrUnproven marks a response that may be anyone's.
	ErrUnproven = errors.New("its responses lack the agents' secret, as those of an earlier release do, so this agent backs up without it")
)

// Secret proves agents without certificates to each other. It is never sent. A proof holds for one
// request to one address, so whoever listens at a member's address can use it nowhere else.
//
// A nil Secret proves nothing. It is safe for concurrent use.
type Secret struct {
	ownURL   string
	required bool

	value  atomic.Value  // a string
	wanted chan struct{} // asks Run to read the store
	tried  chan struct{} // closed after the first attempt
}

// NewSecret is for the agent at ownURL. If required, its clients accept only responses with a proof.
// Otherwise it reads the store only after it has met an agent that requires one.
func NewSecret(ownURL string, required bool) *Secret {
	return &Secret{ownURL: ownURL, required: required, wanted: make(chan struct{}, 1), tried: make(chan struct{})}
}

// Run calls load whenever the secret is missing or a proof fails, until ctx ends. So agents
// agree again after the store has lost it. load returns "" if it fails.
func (s *Secret) Run(ctx context.Context, load func(context.Context) string) {
	tried := sync.OnceFunc(func() { close(s.tried) })
	for s != nil {
		select {
		case <-s.wanted:
		case <-ctx.Done():
			return
		}
		if value := load(ctx); value != "" {
			s.value.Store(value)
		}
		tried()
		if clock.Sleep(ctx, reloadPause) != nil {
			return
		}
	}
}

func (s *Secret) reload() {
	select {
	case s.wanted <- struct{}{}:
	default:
	}
}

// await waits for the first attempt, so that an agent that has just started rejects no other.
func (s *Secret) await(ctx context.Context) {
	if s.value.Load() != nil {
		return
	}
	s.reload()
	select {
	case <-s.tried:
	case <-ctx.Done():
	}
}

// mac returns "" without the secret.
func (s *Secret) mac(parts ...string) string {
	key, known := s.value.Load().(string)
	if !known {
		return ""
	}
	h := hmac.New(sha256.New, []byte(key))
	io.WriteString(h, strings.Join(parts, "\n"))
	return fmt.Sprintf("%x", h.Sum(nil)[:16])
}

func (s *Secret) matches(mac string, parts ...string) bool {
	if mac != "" && hmac.Equal([]byte(mac), []byte(s.mac(parts...))) {
		return true
	}
	s.reload()
	return false
}

func (s *Secret) covers(r *http.Request) bool {
	return s != nil && slices.Contains(agentRoutes, r.Method+" "+r.URL.Path)
}

func signedParts(at, agentURL string, r *http.Request, body []byte) []string {
	return []string{"request", at, strings.ToLower(agentURL), r.Method, r.URL.RequestURI(), string(body)}
}

// sign adds the proof to a request for the agent at agentURL.
func (s *Secret) sign(r *http.Request, agentURL string, body []byte) {
	if s.required {
		s.await(r.Context())
	}
	at := strconv.FormatInt(time.Now().Unix(), 10)
	if mac := s.mac(signedParts(at, agentURL, r, body)...); mac != "" {
		r.Header.Set(proofHeader, at+"."+mac)
	}
}

// check returns why the response to a signed request does not count, or nil.
func (s *Secret) check(r *http.Request, resp *http.Response) error {
	switch {
	case resp.StatusCode == http.StatusForbidden:
		s.reload()
		return ErrProofRejected
	case s.required && !s.matches(resp.Header.Get(proofHeader), "response", r.Header.Get(proofHeader)):
		return ErrUnproven
	}
	return nil
}

// admits reports whether another agent has sent the request. It then adds this one's proof to the response.
func (s *Secret) admits(w http.ResponseWriter, r *http.Request) bool {
	proof := r.Header.Get(proofHeader)
	at, mac, _ := strings.Cut(proof, ".")
	seconds, err := strconv.ParseInt(at, 10, 64)
	if !s.covers(r) || err != nil || time.Since(time.Unix(seconds, 0)).Abs() > proofLife {
		return false
	}
	body, err := readBody(w, r)
	r.Body = io.NopCloser(bytes.NewReader(body))
	s.await(r.Context())
	if err != nil || !s.matches(mac, signedParts(at, s.ownURL, r, body)...) {
		return false
	}
	w.Header().Set(proofHeader, s.mac("response", proof))
	return true
}
