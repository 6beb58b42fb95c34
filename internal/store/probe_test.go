package store_test

import (
	"io"
	"net/http"
	"strconv"
	"sync"
	"testing"

	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
)

// contended is a server with atomic creates. The first loser of each key gets the reply early, and
// a retry gets exists. With loseReplies, it closes the connection of every winner.
type contended struct {
	early, exists answer
	loseReplies   bool
	objects, met  sync.Map
}

func (c *contended) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	stored, exists := c.objects.Load(r.URL.Path)
	switch {
	case r.Method == http.MethodPut:
		c.create(w, r, body)
	case !exists:
		answer{404, "NoSuchKey", "none"}.ServeHTTP(w, r)
	case r.Method == http.MethodDelete:
		c.objects.Delete(r.URL.Path)
		w.WriteHeader(http.StatusAccepted)
	default:
		w.Header().Set("Last-Modified", "Mon, 05 Jan 2026 12:00:00 GMT")
		w.Header().Set("Content-Length", strconv.Itoa(len(stored.([]byte))))
		_, _ = w.Write(stored.([]byte))
	}
}

func (c *contended) create(w http.ResponseWriter, r *http.Request, body []byte) {
	_, exists := c.objects.LoadOrStore(r.URL.Path, body)
	switch {
	case !exists && c.loseReplies:
		panic(http.ErrAbortHandler)
	case !exists:
		w.WriteHeader(http.StatusCreated)
		return
	}
	if _, met := c.met.LoadOrStore(r.URL.Path, true); met {
		c.exists.ServeHTTP(w, r)
	} else {
		c.early.ServeHTTP(w, r)
	}
}

// TestProbeThroughTheSDKs: the providers' replies to simultaneous creates pass the ledger's probe.
func TestProbeThroughTheSDKs(t *testing.T) {
	refused := answer{412, "PreconditionFailed", "it exists"}
	for name, row := range map[string]struct {
		provider string
		server   *contended
	}{
		"S3, a conflict under way": {"s3", &contended{early: answer{409, "ConditionalRequestConflict", "try again"}, exists: refused}},
		"S3, lost replies":         {"s3", &contended{early: refused, exists: refused, loseReplies: true}},
		"Azure, 409":               {"azblob", &contended{early: answer{409, "BlobAlreadyExists", "it exists"}}},
		"Azure, 412":               {"azblob", &contended{early: answer{412, "ConditionNotMet", "it exists"}}},
	} {
		t.Run(name, func(t *testing.T) {
			if err := probe(t, fresh(t, providers(t, row.server)[row.provider])); err != nil {
				t.Error(err)
			}
			for key := range row.server.objects.Range {
				t.Errorf("the probe left %s", key)
			}
		})
	}
}

func probe(t *testing.T, s *store.Store) error { return ledger.Open(s, "test").Probe(t.Context()) }
