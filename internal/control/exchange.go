package control

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/quorate/quorate/internal/cluster"
)

// Agents exchange their reports every second, and little in them changes. Two agents therefore keep
// one plain exchange as their base, and compress the later ones with it as the dictionary.
//
// The caller asks for a base with the header "Quorate-Base: new", and the response names it there.
// A request with that name is compressed, and so is its response.
const (
	baseHeader = "Quorate-Base"
	wantBase   = "new"
	// A base is replaced after baseUses exchanges, and may be forgotten if it is unused for baseKept.
	baseUses  = 120
	baseKept  = 10 * time.Second
	mostBases = 64
)

// base is an exchange that both agents have. Its name is its hash, so they cannot differ on it.
type base struct {
	name              string
	request, response *s2.Dict
}

func newBase(request, response []byte) base {
	sum := sha256.Sum256(slices.Concat(request, response))
	// A dictionary must have a least size, and keeps its slice.
	dict := func(text []byte) *s2.Dict { return s2.MakeDict(slices.Concat(text, make([]byte, s2.MinDictSize)), nil) }
	return base{hex.EncodeToString(sum[:8]), dict(request), dict(response)}
}

func expand(dict *s2.Dict, compressed []byte) ([]byte, error) {
	if size, _ := s2.DecodedLen(compressed); size > maxBody { // Decode reports a bad length
		return nil, &http.MaxBytesError{Limit: maxBody}
	}
	return dict.Decode(nil, compressed)
}

// Exchanger exchanges reports with one agent again and again. The zero value has no base yet.
// It is not safe for concurrent use.
type Exchanger struct {
	base base
	left int // uses of the base
}

// Exchange is Client.Exchange with fewer bytes.
func (e *Exchanger) Exchange(ctx context.Context, c *Client, ours cluster.Report) (cluster.Report, error) {
	request, err := json.Marshal(ours)
	if err != nil {
		return cluster.Report{}, err
	}
	r, err := e.send(ctx, c, request)
	if err != nil {
		return cluster.Report{}, err
	}
	return parse[cluster.Report](c, r.code, r.body)
}

func (e *Exchanger) send(ctx context.Context, c *Client, request []byte) (response, error) {
	post := func(name string, body []byte) (response, error) {
		return c.send(ctx, http.MethodPost, "/v1/report", body, http.Header{baseHeader: {name}})
	}
	if e.left > 0 {
		//lint:ignore SA1019 S2 is the format that released agents read
		compressed := e.base.request.Encode(nil, request)
		r, err := post(e.base.name, compressed)
		if err != nil {
			return r, err
		}
		if plain, err := expand(e.base.response, r.body); err == nil && r.code == http.StatusOK {
			if e.left--; 4*(len(compressed)+len(r.body)) > len(request)+len(plain) { // the reports have changed much
				e.left = 0
			}
			r.body = plain
			return r, nil
		}
		e.left = 0 // the agent has restarted
	}
	r, err := post(wantBase, request)
	if name := r.header.Get(baseHeader); err == nil && name != "" {
		if b := newBase(request, r.body); b.name == name {
			e.base, e.left = b, baseUses
		}
	}
	return r, err
}

// bases are those of the agents that call this one.
type bases struct {
	mu     sync.Mutex
	byName map[string]usedBase
}

type usedBase struct {
	base
	at time.Time
}

// add reports whether there was room.
func (all *bases) add(b base) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.byName, func(_ string, old usedBase) bool { return time.Since(old.at) > baseKept })
	if len(all.byName) >= mostBases {
		return false
	}
	all.byName[b.name] = usedBase{b, time.Now()}
	return true
}

func (all *bases) use(name string) (base, bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	b, found := all.byName[name]
	if found {
		all.byName[name] = usedBase{b.base, time.Now()}
	}
	return b.base, found
}

// serveExchange takes another agent's report, and responds with this one's.
func serveExchange(n Agent) http.HandlerFunc {
	known := &bases{byName: map[string]usedBase{}}
	return func(w http.ResponseWriter, r *http.Request) {
		name := r.Header.Get(baseHeader)
		b, compressed := known.use(name)
		if !compressed && name != "" && name != wantBase {
			fail(w, http.StatusPreconditionFailed, errors.New("unknown base: send the whole report"))
			return
		}
		request, err := readBody(w, r)
		if err == nil && compressed {
			request, err = expand(b.request, request)
		}
		var theirs cluster.Report
		if err == nil && len(request) > 0 {
			err = json.Unmarshal(request, &theirs)
		}
		if err != nil {
			fail(w, unreadable(err), err)
			return
		}
		if isSenders(theirs, r.TLS) {
			n.Exchange(theirs)
		}
		ours, err := json.Marshal(n.Report())
		if err != nil {
			fail(w, http.StatusInternalServerError, err)
			return
		}
		ours = append(ours, '\n')
		w.Header().Set("Content-Type", "application/json")
		if compressed {
			//lint:ignore SA1019 as in Exchanger.send
			ours = b.response.Encode(nil, ours)
			w.Header()["Content-Type"], w.Header()["Date"] = nil, nil // they would be a quarter of the response
		} else if name == wantBase {
			if b = newBase(request, ours); known.add(b) {
				w.Header().Set(baseHeader, b.name)
			}
		}
		_, _ = w.Write(ours) // the caller has gone
	}
}
