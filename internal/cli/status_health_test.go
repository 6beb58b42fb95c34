package cli

import (
	"testing"

	"github.com/quorate/quorate/internal/control"
)

func TestHealthSaysUnresponsiveOnce(t *testing.T) {
	for ailment, want := range map[string]string{"down": "unresponsive", "unheard": "unresponsive", "cut off": "unresponsive, cut off"} {
		if got := health(control.Node{Health: "silent", Ailment: ailment}); got != want {
			t.Errorf("%s: got %q, want %q", ailment, got, want)
		}
	}
}
