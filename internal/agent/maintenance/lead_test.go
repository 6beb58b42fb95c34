package maintenance

import (
	"testing"
	"time"
)

func TestOutdoneSince(t *testing.T) {
	// Each letter is a second: y says that the comparison holds, T that it does in a new term.
	for story, want := range map[string]time.Duration{"yyyy": 3, "y..y": 3, "y...y": 0, "yyTy": 1, "..yy": 1} {
		var d outdone
		now, term := time.Now(), uint64(1)
		for _, letter := range story {
			if now = now.Add(time.Second); letter == 'T' {
				term++
			}
			d = d.after(now, term, letter != '.')
		}
		if got := now.Sub(d.since); got != want*time.Second {
			t.Errorf("%s: it has held for %s, want %d s", story, got, want)
		}
	}
}
