package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mattn/go-runewidth"

	"github.com/quorate/quorate/internal/top"
)

func busyView() top.View {
	l := top.Local{Member: top.Member{Name: "a"}}
	for i := range int64(30) {
		client := top.Client{Address: fmt.Sprint("10.0.0.", i)}
		load := top.One("range", top.Counts{Requests: 2, BytesOut: i << 20, Time: time.Second}).Add(top.One("put", top.Counts{Requests: 1, BytesIn: 1}))
		l.Total.Load = l.Total.Add(load)
		l.Clients = append(l.Clients, top.ClientLoad{Client: client, Load: load, Held: top.Held{Leases: 100 - i}})
		l.Groups = append(l.Groups, top.Group{Parent: fmt.Sprint("prefix", i, "/"), Load: load})
		l.Slowest = append(l.Slowest, top.Request{At: time.Now(), Client: client, Operation: "range", Key: "prefix/key", Duration: time.Second})
	}
	external := top.Missing(top.ExternalEtcd, "it runs an external etcd")
	external.Member.Name = "b"
	return top.Merge("prod", time.Now(), []top.Local{l, external})
}

func TestTopFitsTheTerminal(t *testing.T) {
	for _, height := range []int{24, 40, 60} {
		screen := fitTop(busyView(), 80, height)
		if lines := strings.Count(screen, "\n"); lines >= height || lines < height-12 {
			t.Errorf("%d lines for a height of %d:\n%s", lines, height, screen)
		}
		words := strings.Join(strings.Fields(screen), " ")
		for _, want := range []string{"CLIENT range 2 - 29 MiB 500ms - 10.0.0.29", "PREFIX range 2 - 29 MiB 500ms - prefix29/", "CLIENT - 100 10.0.0.0", "unavailable for b: it runs an external etcd"} {
			if !strings.Contains(words, want) {
				t.Errorf("no %q in:\n%s", want, screen)
			}
		}
	}
}

func TestTopCutsLongLines(t *testing.T) {
	v := busyView()
	v.Prefixes[0].Prefix = strings.Repeat("鍵", 60)
	screen := fitTop(v, 60, 10)
	for line := range strings.Lines(screen) {
		if runewidth.StringWidth(line) > 60 || strings.Count(screen, "\n") >= 10 {
			t.Fatalf("this does not fit 60 by 10:\n%s", screen)
		}
	}
}

func TestTopToAPipe(t *testing.T) {
	for name, c := range map[string]struct {
		view top.View
		says string
		code int
	}{
		"a viewer":        {busyView().WithoutKeys(), "they need a certificate with the operator role", 0},
		"no member tells": {top.Merge("prod", time.Now(), []top.Local{top.Missing(top.ExternalEtcd, "external")}), ": external\n", 1},
	} {
		raw, err := json.Marshal(c.view)
		must(t, err)
		out, _, err := quorate("top", "--agent", "127.0.0.77:"+stubAgent(t, "127.0.0.77", string(raw)))
		if !strings.Contains(out, c.says) || strings.Contains(out, "prefix") || strings.Contains(out, "\x1b") || (err != nil) != (c.code != 0) {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
