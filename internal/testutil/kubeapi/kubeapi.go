// Package kubeapi is a small stand-in for the Kubernetes API server, for answers that the real
// one gives only in a fault. test/kube runs the real one.
package kubeapi

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Server holds JSON objects by their path. It ignores label selectors.
type Server struct {
	URL string

	mu      sync.Mutex
	objects map[string]string
	fault   http.HandlerFunc
	forbids func(method, path string) bool
	version int
}

// Start serves until the test ends.
func Start(t *testing.T) *Server {
	s := &Server{objects: map[string]string{}}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.URL = server.URL
	return s
}

// Set stores an object, or with "" deletes it.
func (s *Server) Set(path, object string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.objects[path] = object; object == "" {
		delete(s.objects, path)
	}
}

// Fail has every request answered by fault; nil ends that.
func (s *Server) Fail(fault http.HandlerFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = fault
}

// Forbid answers the chosen requests with 403, as a Role or a quota does. nil ends that.
func (s *Server) Forbid(chosen func(method, path string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forbids = chosen
}

// metadata are the fields of an object that the server looks at.
func metadata(object []byte) (m struct{ Name, ResourceVersion string }) {
	_ = json.Unmarshal(object, &struct{ Metadata any }{&m})
	return m
}

// versioned gives an object the next resource version.
func (s *Server) versioned(object []byte) string {
	var fields map[string]any
	_ = json.Unmarshal(object, &fields)
	if m, ok := fields["metadata"].(map[string]any); ok {
		s.version++
		m["resourceVersion"] = strconv.Itoa(s.version)
	}
	object, _ = json.Marshal(fields)
	return string(object)
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fault != nil {
		s.fault(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	at := r.URL.Path
	body, _ := io.ReadAll(r.Body)
	if r.Method == http.MethodPost {
		at += "/" + metadata(body).Name
	}
	stored, exists := s.objects[at]
	switch {
	case s.forbids != nil && s.forbids(r.Method, at):
		refuse(w, http.StatusForbidden, "Forbidden", at)
	case r.Method == http.MethodPut && metadata(body).ResourceVersion != metadata([]byte(stored)).ResourceVersion:
		refuse(w, http.StatusConflict, "Conflict", at)
	case r.Method == http.MethodPost && exists:
		refuse(w, http.StatusConflict, "AlreadyExists", at)
	case r.Method != http.MethodGet:
		if !r.URL.Query().Has("dryRun") {
			s.objects[at] = s.versioned(body)
		}
		_, _ = w.Write(body)
	case exists:
		_, _ = io.WriteString(w, stored)
	case path.Base(path.Dir(path.Dir(at))) == "namespaces":
		var items []string
		for name, object := range s.objects {
			if path.Dir(name) == at {
				items = append(items, object)
			}
		}
		_, _ = io.WriteString(w, `{"items": [`+strings.Join(items, ",")+`]}`)
	default:
		refuse(w, http.StatusNotFound, "NotFound", at)
	}
}

func refuse(w http.ResponseWriter, code int, reason, at string) {
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(map[string]any{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code, "reason": reason,
		"message": reason, "details": map[string]string{"name": path.Base(at), "kind": path.Base(path.Dir(at))}})
}
