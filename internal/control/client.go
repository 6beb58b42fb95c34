package control

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"regexp"
	"strings"
	"sync/atomic"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/kinds"
)

// Client speaks to one agent. Every call ends with its context; an order that
// ends without an answer is ErrUnanswered.
type Client struct {
	base     string
	http     *http.Client
	keyToken string
	secret   *Secret
}

// NewClient is a client of the agent at base, http(s)://host:port.
func NewClient(base string, h *http.Client) *Client {
	return &Client{base: strings.TrimSuffix(base, "/"), http: h}
}

// WithKeyToken sets the token of this machine's agent, and returns c. It must go to no other address.
func (c *Client) WithKeyToken(token string) *Client {
	c.keyToken = token
	return c
}

// WithSecret makes c an agent's client, and returns it.
func (c *Client) WithSecret(s *Secret) *Client {
	c.secret = s
	return c
}

// Base is the agent's URL.
func (c *Client) Base() string { return c.base }

// Exchange gives the agent our report and returns its own.
func (c *Client) Exchange(ctx context.Context, ours cluster.Report) (cluster.Report, error) {
	return call[cluster.Report](ctx, c, http.MethodPost, "/v1/report", ours)
}

// Report is the agent's report.
func (c *Client) Report(ctx context.Context) (cluster.Report, error) {
	return call[cluster.Report](ctx, c, http.MethodGet, "/v1/report", nil)
}

// ReportNow is Report with the current end of the node's Raft log.
func (c *Client) ReportNow(ctx context.Context) (cluster.Report, error) {
	return call[cluster.Report](ctx, c, http.MethodGet, "/v1/report?log=now", nil)
}

// Ready returns why the node is not a healthy voter, or nil.
func (c *Client) Ready(ctx context.Context) error {
	code, raw, err := c.ask(ctx, http.MethodGet, "/readyz", nil)
	if err == nil && code != http.StatusOK {
		return remoteError(c.base, code, raw)
	}
	return err
}

// Status is what the agent knows of the whole cluster.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return call[Status](ctx, c, http.MethodGet, "/v1/status", nil)
}

// Explain is the agent's last decision and its alternatives.
func (c *Client) Explain(ctx context.Context) (Explanation, error) {
	return call[Explanation](ctx, c, http.MethodGet, "/v1/explain", nil)
}

// Pause takes the maintenance lock.
func (c *Client) Pause(ctx context.Context, r PauseRequest) (PauseAnswer, error) {
	return call[PauseAnswer](ctx, c, http.MethodPost, "/v1/pause", r)
}

// Resume releases the maintenance lock.
func (c *Client) Resume(ctx context.Context, r ResumeRequest) (cluster.Lock, error) {
	return call[cluster.Lock](ctx, c, http.MethodPost, "/v1/resume", r)
}

// Recover gives the operator's word on what is lost.
func (c *Client) Recover(ctx context.Context, r RecoverRequest) (cluster.Verdict, error) {
	return call[cluster.Verdict](ctx, c, http.MethodPost, "/v1/recover", r)
}

// Hold has the agent's etcd hold back what clients propose, for a hand-over.
func (c *Client) Hold(ctx context.Context, r HoldRequest) error {
	_, err := call[struct{}](ctx, c, http.MethodPost, "/v1/hold", r)
	return err
}

// Leave takes the agent's node out of the cluster.
func (c *Client) Leave(ctx context.Context, r LeaveRequest) error {
	_, err := call[struct{}](ctx, c, http.MethodPost, "/v1/leave", r)
	return err
}

// Backup asks for a backup and waits for it.
func (c *Client) Backup(ctx context.Context, r BackupRequest) (cluster.Backup, error) {
	return call[cluster.Backup](ctx, c, http.MethodPost, "/v1/backup", r)
}

// Backups lists the good backups, newest first.
func (c *Client) Backups(ctx context.Context) ([]cluster.Backup, error) {
	return call[[]cluster.Backup](ctx, c, http.MethodGet, "/v1/backups", nil)
}

// Restorable has the agent list the store's snapshots and log.
func (c *Client) Restorable(ctx context.Context) (Restorable, error) {
	return call[Restorable](ctx, c, http.MethodGet, "/v1/restorable", nil)
}

// ErrUnanswered marks an order that has gone out, and what became of it is not known.
var ErrUnanswered = errors.New("no response, so the request may or may not have been carried out")

func call[A any](ctx context.Context, c *Client, method, path string, q any) (A, error) {
	var a A
	var sent atomic.Bool
	watched := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { sent.Store(true) }})
	code, raw, err := c.ask(watched, method, path, q)
	switch {
	case err != nil && isOrder(q) && sent.Load():
		return a, fmt.Errorf("%w: %w", ErrUnanswered, err)
	case err != nil:
		return a, err
	}
	return parse[A](c, code, raw)
}

func parse[A any](c *Client, code int, raw []byte) (a A, _ error) {
	if code/100 != 2 {
		return a, remoteError(c.base, code, raw)
	}
	if err := json.Unmarshal(raw, &a); err != nil {
		return a, fmt.Errorf("reading the response of agent %s: %w", c.base, err)
	}
	return a, nil
}

// ask fails if no whole answer comes.
func (c *Client) ask(ctx context.Context, method, path string, q any) (code int, raw []byte, err error) {
	var body []byte
	if q != nil {
		if body, err = json.Marshal(q); err != nil {
			return 0, nil, err
		}
	}
	r, err := c.send(ctx, method, path, body, http.Header{})
	return r.code, r.body, err
}

type response struct {
	code   int
	header http.Header
	body   []byte
}

func (c *Client) send(ctx context.Context, method, path string, body []byte, header http.Header) (response, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return response{}, err
	}
	req.Header = header
	req.Header.Set(programHeader, "1")
	if c.keyToken != "" {
		req.Header.Set(keyTokenHeader, c.keyToken)
	}
	signed := c.secret.covers(req)
	if signed {
		c.secret.sign(req, c.base, body)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return response{}, fmt.Errorf("contacting agent %s: %w", c.base, err)
	}
	defer resp.Body.Close()
	raw, err := readAnswer(resp, path)
	if err != nil {
		return response{}, fmt.Errorf("reading the response of agent %s: %w", c.base, err)
	}
	if signed {
		if err := c.secret.check(req, resp); err != nil {
			return response{}, fmt.Errorf("agent %s: %w", c.base, err)
		}
	}
	return response{resp.StatusCode, resp.Header, raw}, nil
}

// passedOn matches the start of an error that an agent has from another.
var passedOn = regexp.MustCompile(`^agent (https?://\S+): `)

// ErrDenied marks a request that the caller's role does not allow: 403.
var ErrDenied = errors.New("permission denied")

func remoteError(base string, code int, raw []byte) error {
	var e Error
	if json.Unmarshal(raw, &e) != nil || e.Message == "" {
		e.Message = http.StatusText(code)
		// Go's own server says so in plain text that the asker should speak TLS.
		if text := strings.TrimSpace(string(raw)); len(text) < 200 && !strings.ContainsAny(text, "<\n") {
			e.Message += ": " + text
		}
	}
	return kinds.Mark(e.from(base, code), e.Kind)
}

// from returns the error that the agent at base has sent with that status code.
func (e Error) from(base string, code int) error {
	if m := passedOn.FindStringSubmatch(e.Message); m != nil { // only the agent that failed matters
		base, e.Message = m[1], e.Message[len(m[0]):]
	}
	if code == http.StatusNotFound {
		return fmt.Errorf("agent %s: %s; it may run an earlier release: upgrade it, or use another --agent", base, e.Message)
	}
	for status, is := range map[int]error{http.StatusConflict: ErrRefused, http.StatusMisdirectedRequest: ErrMoved} {
		if code == status {
			return fmt.Errorf("agent %s: %w: %s", base, is, strings.TrimPrefix(e.Message, is.Error()+": "))
		}
	}
	if why, denied := strings.CutPrefix(e.Message, ErrDenied.Error()+": "); denied && code == http.StatusForbidden {
		return fmt.Errorf("agent %s: %w: %s", base, ErrDenied, why)
	}
	return fmt.Errorf("agent %s: %s", base, e.Message)
}
