//go:build integration

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// BenchmarkRegions compares put latency with three voters in the client's region and two in
// another. Both clusters' leaders are first moved to the far region. quorate brings its leader
// back, and plain etcd's is moved back by hand.
func BenchmarkRegions(b *testing.B) {
	if benchedInOwnProcess(b) {
		return
	}
	for b.Loop() {
		w := newWAN(b, 3, 2)
		ours, near := w.names(), w.names(1)
		w.forms()
		theirs := w.plainBeside(ours)
		w.moveLeader(theirs[3], theirs...)
		w.moveLeader("d", ours...)
		back := w.awaitLeader(near, ours...)

		clients := [2]*clientv3.Client{w.clientIn(1, near...), w.clientIn(1, theirs[:3]...)}
		far := median(putInTurn(b, clients[1], 20))
		w.moveLeader(theirs[0], theirs...)
		var p50, p99 [2][]float64
		for range pairs {
			for side, c := range clients {
				took := putInTurn(b, c, 500)
				p50[side] = append(p50[side], took[len(took)/2].Seconds()*1e3)
				p99[side] = append(p99[side], took[len(took)*99/100].Seconds()*1e3)
			}
		}
		row(b, "3+2 voters 80 ms apart: median put of one client, against plain etcd with its leader placed by hand", "%.2f ms", medianOf(p50[0]), medianOf(p50[1]), medianOf(p50[0])/medianOf(p50[1]), "<= 1.1")
		row(b, "the same, p99", "%.1f ms", medianOf(p99[0]), medianOf(p99[1]), medianOf(p99[0])/medianOf(p99[1]), "")
		b.Logf("leadership returned after %s; a put with a far leader takes %s\nmedians: quorate %.2f, plain %.2f", round(back), round(far), p50[0], p50[1])
	}
}

// plainBeside starts an etcd cluster without agents, with one new host in the region of each of these.
func (w *wan) plainBeside(hosts []string) (names []string) {
	var added []*host
	for _, n := range hosts {
		h := w.add("plain-"+n, w.region[n])
		names, added = append(names, h.name), append(added, h)
	}
	w.formTheirsOn(added...)
	return names
}

// putInTurn returns the sorted latencies of n puts, each sent when the last has returned.
func putInTurn(b *testing.B, c *clientv3.Client, n int) (took []time.Duration) {
	value := strings.Repeat("v", 256)
	for i := range n {
		began := time.Now()
		_, err := c.Put(b.Context(), fmt.Sprint("k", i), value)
		must(b, err)
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	return took
}

// BenchmarkTakeover measures from `recover --from-copy` to the first acknowledged write, after the
// loss of the region with three of five voters and the store.
func BenchmarkTakeover(b *testing.B) {
	if benchedInOwnProcess(b) {
		return
	}
	for b.Loop() {
		w := newWAN(b, 3, 2)
		w.forms()
		wr := w.writes(2, "d", "e")
		w.holds(2, wr.goesOn())
		w.usesStore("d", 1)
		w.powerOff(1)
		w.losesQuorum("d")
		before, began := len(wr.all()), time.Now()
		w.order("d", takeOver, 0)
		wr.goesOn()
		took := wr.all()[before].at.Sub(began)
		row(b, "the region with three of five voters and the store is lost: from `recover --from-copy` to the first write", "%.1f s", took.Seconds(), 0, took.Seconds()/(foundingWait.Seconds()+11), "<= 41 s")
		wr.wantNoLoss("d", "e")
	}
}
