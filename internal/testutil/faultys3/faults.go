package faultys3

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
)

// Mode is how the bucket treats a client's requests.
type Mode string

// The modes.
const (
	// Works answers every request.
	Works Mode = ""
	// Fails answers 503 and changes nothing.
	Fails Mode = "fails"
	// Hangs never answers a request, even after the mode has changed.
	Hangs Mode = "hangs"
	// Stalls holds requests until the mode changes, and then carries them out, even if
	// the client has given up.
	Stalls Mode = "stalls"
	// LosesReplies carries out each request and answers 503.
	LosesReplies Mode = "loses replies"
)

type fault struct {
	mode  Mode
	ended chan struct{}
}

// Set changes the mode for the client with this IP address.
func (b *Bucket) Set(client string, mode Mode) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.faults == nil {
		b.faults = map[string]fault{}
	}
	if last, ok := b.faults[client]; ok {
		close(last.ended)
	}
	b.faults[client] = fault{mode, make(chan struct{})}
}

// ServeHTTP answers a request in its client's mode.
func (b *Bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		refuse(w, http.StatusBadRequest, "IncompleteBody")
		return
	}
	client, _, _ := net.SplitHostPort(r.RemoteAddr)
	b.mu.Lock()
	f := b.faults[client]
	b.mu.Unlock()
	switch f.mode {
	case Works:
		b.serve(w, r, body)
	case Fails:
		refuse(w, http.StatusServiceUnavailable, "ServiceUnavailable")
	case Hangs:
		<-r.Context().Done()
		panic(http.ErrAbortHandler) // returning would send 200
	case Stalls:
		<-f.ended
		b.serve(w, r, body)
	case LosesReplies:
		b.serve(httptest.NewRecorder(), r, body)
		refuse(w, http.StatusServiceUnavailable, "ServiceUnavailable")
	}
}
