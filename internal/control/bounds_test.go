package control

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func errOf[T any](_ T, err error) error { return err }

func TestResponsesAreBounded(t *testing.T) {
	for _, size := range []int{maxBody, maxBody + 1, maxAnswer + 1} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, "null", strings.Repeat(" ", size-len("null")))
		}))
		t.Cleanup(server.Close)
		c, ctx := NewClient(server.URL, server.Client()), t.Context()
		for limit, results := range map[int][]error{
			maxBody:   {errOf(c.Report(ctx)), errOf(c.ReportNow(ctx)), errOf(c.Exchange(ctx, cluster.Report{})), errOf(new(Exchanger).Exchange(ctx, c, cluster.Report{}))},
			maxAnswer: {errOf(c.Status(ctx)), errOf(c.Backups(ctx)), errOf(c.Diagnostic(ctx, "log"))},
		} {
			for i, err := range results {
				if (err != nil) != (size > limit) || err != nil && !strings.Contains(err.Error(), "larger than") {
					t.Errorf("call %d with the limit %d, for %d bytes: %v", i, limit, size, err)
				}
			}
		}
	}
}
