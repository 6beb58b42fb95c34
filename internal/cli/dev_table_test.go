package cli

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/dev"
)

func TestPageLineHasOnlyTheURL(t *testing.T) {
	for tls, want := range map[bool]string{false: "page: http://127.0.0.1:2378/", true: "page: https://127.0.0.1:2378/"} {
		s := dev.State{Nodes: []dev.Node{{Client: 2379}}}
		s.TLS = tls
		var out strings.Builder
		printPage(&out, "page:", s)
		if line, rest, _ := strings.Cut(out.String(), "\n"); line != want || strings.Contains(rest, "certificate") != tls {
			t.Errorf("TLS %v: want the line %q, got\n%s", tls, want, &out)
		}
	}
}
