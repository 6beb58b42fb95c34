package cli

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/sys/human"
)

const (
	// shortValue is the most characters of a value that is always printed whole.
	shortValue = 100
	// valueContext is how many unchanged bytes are printed on each side of a change.
	valueContext = 16
	// longestExcerpt bounds the bytes of one changed part, and mostHunks the parts of one value.
	longestExcerpt, mostHunks = 512, 20
)

// valueLines returns the lines for a key's old and new value. Either may be nil.
func valueLines(old, now *mvccpb.KeyValue) (lines string) {
	line := func(sign rune, text string) { lines += fmt.Sprintf("       %c %s\n", sign, text) }
	if old == nil || now == nil || isShort(old.Value) && isShort(now.Value) {
		if old != nil {
			line('-', human.Escaped(string(old.Value)))
		}
		if now != nil {
			line('+', human.Escaped(string(now.Value)))
		}
		return lines
	}
	all := hunks(old.Value, now.Value)
	cut := len(all) > mostHunks
	for _, h := range all[:min(len(all), mostHunks)] {
		line('@', fmt.Sprintf("byte %d of %d", h.old[0], len(old.Value)))
		line('-', excerpt(old.Value, h.old))
		line('+', excerpt(now.Value, h.now))
		cut = cut || max(h.old[1]-h.old[0], h.now[1]-h.now[0]) > longestExcerpt
	}
	if cut {
		line('@', "more has changed; -o json has the whole values")
	}
	return lines
}

func isShort(value []byte) bool {
	return len(value) <= 2*valueContext || utf8.Valid(value) && !bytes.ContainsRune(value, 0) && len(human.Escaped(string(value))) <= shortValue
}

// hunk is a changed part, as the start and the end in each value.
type hunk struct{ old, now [2]int }

// hunks finds the parts that differ. They are at least twice valueContext apart.
func hunks(old, now []byte) (all []hunk) {
	for i, j := 0, 0; ; {
		for i < len(old) && j < len(now) && old[i] == now[j] {
			i, j = i+1, j+1
		}
		if i == len(old) && j == len(now) {
			return all
		}
		di, dj := rejoin(old[i:], now[j:])
		all, i, j = append(all, hunk{[2]int{i, i + di}, [2]int{j, j + dj}}), i+di, j+dj
	}
}

// rejoin returns the nearest offsets from which on a and b agree again, for twice valueContext or to their ends.
func rejoin(a, b []byte) (i, j int) {
	const run = 2 * valueContext
	inA, inB := map[string]int{}, map[string]int{} // the first offset of each run
	note := func(seen map[string]int, value []byte, at int) (string, bool) {
		if at+run > len(value) {
			return "", false
		}
		text := string(value[at : at+run])
		if _, known := seen[text]; !known {
			seen[text] = at
		}
		return text, true
	}
	for at := range max(len(a), len(b)) {
		ofA, hasA := note(inA, a, at)
		ofB, hasB := note(inB, b, at)
		if j, found := inB[ofA]; hasA && found {
			return at, j
		}
		if i, found := inA[ofB]; hasB && found {
			return i, at
		}
	}
	for i, j = len(a), len(b); i > 0 && j > 0 && a[i-1] == b[j-1]; {
		i, j = i-1, j-1
	}
	return i, j
}

// excerpt returns a part of a value with its context, and marks where the value goes on.
func excerpt(value []byte, part [2]int) string {
	from, to := max(0, part[0]-valueContext), min(len(value), part[0]+longestExcerpt+valueContext, part[1]+valueContext)
	if utf8.Valid(value) {
		for from > 0 && !utf8.RuneStart(value[from]) {
			from--
		}
		for to < len(value) && !utf8.RuneStart(value[to]) {
			to++
		}
	}
	text := human.Escaped(string(value[from:to]))
	if from > 0 {
		text = "..." + text
	}
	if to < len(value) {
		text += "..."
	}
	return text
}
