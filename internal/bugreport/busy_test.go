package bugreport

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestBusyMachineKeepsTheNewestLog(t *testing.T) {
	r := new(Redactor)
	r.erase("planted-secret")
	log := []byte(strings.Repeat(`{"level":"info","msg":"old"}`+"\n", 2000) + `{"level":"warn","msg":"newest planted-secret"}` + "\n")
	for _, left := range []time.Duration{-time.Second, time.Hour} {
		ctx, cancel := context.WithTimeout(t.Context(), left)
		text, err := r.newestLog(ctx, etcdFields, log)
		cancel()
		if whole := strings.Count(text, "\n") == 2001; whole != (left > 0) || whole != (err == nil) || !strings.Contains(text, "newest") || strings.Contains(text, "planted") {
			t.Errorf("with %s left: %d bytes, %v", left, len(text), err)
		}
	}
}
