package state

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
)

func local(t *testing.T) *Local {
	return NewLocal(node.New(node.Config{Name: "a", Cluster: "test", DataDir: t.TempDir()}), nil)
}

// TestWordLapsesInTheStore: what the keeper takes back is the word that it knows; a
// newer one stands, and it learns of that.
func TestWordLapsesInTheStore(t *testing.T) {
	ctx := t.Context()
	st, err := store.Open(ctx, "mem://word-"+node.Nonce(), "test")
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	l := ledger.Open(st, "test")
	b := remote(st)
	b.setCharter(cluster.Charter{Cluster: "test", Epoch: 1, Nonce: "n"})
	now := time.Now()
	old := cluster.Verdict{Epoch: 1, Lost: []string{"b"}, By: "op", At: now.Add(time.Hour)} // by a clock that is ahead
	newer := old
	newer.At = newer.At.Add(time.Minute)
	for _, v := range []cluster.Verdict{old, newer} {
		if err := l.WriteVerdict(ctx, v); err != nil {
			t.Fatal(err)
		}
	}
	if err := Lapse(ctx, b.Node, b, old); !errors.Is(err, errAnotherWord) {
		t.Errorf("an older word: %v", err)
	}
	got := b.Facts().Verdict
	if !got.Value().Stands() || !got.Value().At.Equal(newer.At) {
		t.Errorf("it knows %+v, want the newer word", got.Value())
	}
	if err := Lapse(ctx, b.Node, b, got.Value()); err != nil {
		t.Fatal(err)
	}
	stored, err := l.Verdict(ctx, 1)
	if known := b.Facts().Verdict.Value(); err != nil || stored.Stands() || known.Stands() || !stored.At.After(newer.At) {
		t.Errorf("stored %+v, known %+v, %v: want it taken back, later than it was given", stored, known, err)
	}
}

// TestWordLapsesByMouth: without a store every node hears that a word has lapsed,
// and one that is given meanwhile stands.
func TestWordLapsesByMouth(t *testing.T) {
	ctx := t.Context()
	one, two := local(t), local(t)
	c := cluster.Charter{Cluster: "test", Epoch: 1, Nonce: "n"}
	word := cluster.Verdict{Epoch: 1, Lost: []string{"b"}, By: "op", At: time.Now()}
	for _, Book := range []*Local{one, two} {
		if err := Book.WriteCharter(ctx, c); err != nil {
			t.Fatal(err)
		}
		Book.Hear(cluster.Report{Verdict: &word})
	}
	if err := Lapse(ctx, one.Node, one, word); err != nil {
		t.Fatal(err)
	}
	gone := one.Facts().Verdict.Value()
	two.Hear(cluster.Report{Verdict: &gone})
	two.Hear(cluster.Report{Verdict: &word}) // who has not heard of it yet
	if two.Facts().Verdict.Value().Stands() {
		t.Error("the word stands where its end was heard of")
	}
	again := word
	again.At = gone.At.Add(time.Second)
	one.Hear(cluster.Report{Verdict: &again})
	if err := Lapse(ctx, one.Node, one, word); !errors.Is(err, errAnotherWord) || !one.Facts().Verdict.Value().Stands() {
		t.Errorf("a word given meanwhile: %v, stands %v", err, one.Facts().Verdict.Value().Stands())
	}
}

// TestWordOfTheNextEpoch: it counts though a clock that was ahead dated one of the last.
func TestWordOfTheNextEpoch(t *testing.T) {
	now := time.Now()
	last, next := cluster.Verdict{Epoch: 1, Lost: []string{"b"}, At: now.Add(time.Hour)}, cluster.Verdict{Epoch: 2, Lost: []string{"c"}, At: now}
	for _, order := range [][]cluster.Verdict{{last, next}, {next, last}} {
		b := local(t)
		if err := b.WriteCharter(t.Context(), cluster.Charter{Cluster: "test", Epoch: 2, Nonce: "n"}); err != nil {
			t.Fatal(err)
		}
		for _, word := range order {
			b.Hear(cluster.Report{Verdict: &word})
		}
		if got := b.Facts().Verdict.Value().Lost; len(got) != 1 || got[0] != "c" {
			t.Errorf("in epoch 2 lost are %v, want c", got)
		}
	}
}

// TestKeeperLearnsOfAWord: what was said while this keeper was not heard is read
// soon after somebody tells of it.
func TestKeeperLearnsOfAWord(t *testing.T) {
	word := cluster.Verdict{Epoch: 1, Lost: []string{"b"}, By: "op", At: time.Now()}
	for story, row := range map[string]struct {
		keeper bool
		epoch  cluster.Epoch
		at     time.Duration
		due    bool
	}{
		"news":              {true, 1, 0, true},
		"not the keeper":    {false, 1, 0, false},
		"of an older epoch": {true, 2, 0, false},
		"an older word":     {true, 1, -time.Second, false},
	} {
		b := remote(nil)
		b.setCharter(cluster.Charter{Cluster: "test", Epoch: row.epoch, Nonce: "n"})
		b.updateOf(row.epoch, func(l *plan.Ledger) {
			l.Verdict = cluster.Known(cluster.Verdict{Epoch: row.epoch, At: word.At.Add(-time.Millisecond)})
		})
		b.listIsDue(row.keeper)
		said := word
		said.At = word.At.Add(row.at)
		b.Hear(cluster.Report{Verdict: &said})
		if due := b.listIsDue(row.keeper); due != row.due {
			t.Errorf("%s: read %v, want %v", story, due, row.due)
		}
	}
}

// TestKeeperReadsTheWord: what the keeper has heard of, it reads in the store.
func TestKeeperReadsTheWord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _, l := settledKeeper(t)
		word := cluster.Verdict{Epoch: 1, Lost: []string{"b"}, By: "op", At: time.Now()}
		if err := l.WriteVerdict(t.Context(), word); err != nil {
			t.Fatal(err)
		}
		b.Hear(cluster.Report{Verdict: &word})
		time.Sleep(time.Second)
		if got := b.Facts().Verdict; !got.Value().Stands() {
			t.Errorf("the keeper knows %+v, want the word that it has heard of", got)
		}
	})
}
