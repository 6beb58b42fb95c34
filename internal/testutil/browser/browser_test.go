//go:build integration

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

func TestErrorPageMakesNoRequests(t *testing.T) {
	var up atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !up.Load() {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, "<p>served</p>")
	}))
	defer server.Close()
	tab := Start(t)
	if tab.navigate(server.URL) == "" {
		t.Fatal("the page loaded")
	}
	tab.Shows("body", "ERR_")
	up.Store(true)
	tab.Open(server.URL)
	tab.Shows("p", "served")
	tab.StayedAt(server.URL)
}
