package upkeep

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
)

// TestReleasedShortenings reads the file as 0.5.0 writes it. No fixture has one, because a store must first be full for ten minutes.
func TestReleasedShortenings(t *testing.T) {
	const stored = `{"format":1,"shortenings":[{"store":"file:///store","epoch":2,"at":"2027-01-08T00:00:00Z",
		"from":"2027-01-01T00:00:00Z","to":"2027-01-02T00:00:00Z","lost":3600000000000,"bytes":4096,"reason":"the store is full","journalled":true}]}`
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "shortenings.json"), []byte(stored), 0o600); err != nil {
		t.Fatal(err)
	}
	day := func(n int) time.Time { return time.Date(2027, 1, n, 0, 0, 0, 0, time.UTC) }
	want := []cluster.Shortening{{Store: "file:///store", Epoch: 2, At: day(8), From: day(1), To: day(2),
		Lost: time.Hour, Bytes: 4096, Reason: "the store is full", Journalled: true}}
	var got savedShortenings
	if err := node.ReadJSON(filepath.Join(dir, StateFile), &got); err != nil || !slices.Equal(got.Shortenings, want) {
		t.Errorf("read %+v, want %+v: %v", got.Shortenings, want, err)
	}
}
