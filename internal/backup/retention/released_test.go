package retention

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/sys/format"
)

// TestReleasedShortening reads the record as 0.5.0 writes it. No fixture has one, because a store must first be full for ten minutes.
func TestReleasedShortening(t *testing.T) {
	const stored = `{"format":1,"floor":"backups/a.json","chain":"log/b","until":"2027-01-08T00:00:00Z","thinned":"backups/c.json"}`
	want := Shortening{Floor: "backups/a.json", Chain: "log/b", Until: time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC), Thinned: "backups/c.json"}
	var got Shortening
	if err := format.Unmarshal([]byte(stored), &got); err != nil || got != want {
		t.Errorf("read %+v, want %+v: %v", got, want, err)
	}
	if shorteningKey != "retention/shortened.json" {
		t.Errorf("the record is looked for at %s", shorteningKey)
	}
}
