package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/etcd/keyfile"
	"github.com/quorate/quorate/internal/sys/human"
)

type dataDiff struct {
	From   *point  `xor:"start" required:"" placeholder:"REVISION|TIME" help:"The first state, given as for restore --at. A time before every snapshot means the oldest one."`
	Since  *since  `xor:"start" required:"" placeholder:"DURATION|TIME" help:"The same as --from, and it also takes a duration such as 1h."`
	To     *point  `placeholder:"REVISION|TIME" help:"The second state. Default: the newest stored state."`
	Prefix keyText `placeholder:"PREFIX" help:"Compare only the keys under this prefix."`
	Values bool    `help:"Print the old and the new values; of a long or binary one, the part that has changed. They may be secrets."`
	decoding
	dataSource
}

func (c *dataDiff) Run(ctx context.Context, to streams) error {
	keys, badKeys := c.prefix(c.Prefix)
	from, badFrom := target(fromOrSince(c.From, c.Since))
	end, badEnd := target("to", c.To)
	if err := errors.Join(badKeys, badFrom, badEnd, c.checkDecoding()); err != nil {
		return err
	}
	return c.read(ctx, to, func(r *timeline.Reader, out *listing) error {
		counts := map[string]int{"added": 0, "changed": 0, "deleted": 0}
		span, err := r.Diff(ctx, keys, from, end, func(p keyfile.Pair) error {
			kind, key := "changed", p.Old.GetKey()
			if p.Old == nil {
				kind, key = "added", p.New.Key
			} else if p.New == nil {
				kind = "deleted"
			}
			counts[kind]++
			return c.print(out, kind, string(key), p)
		})
		switch {
		case err != nil:
			return err
		case out.json:
			return out.end("keys", struct {
				timeline.Span
				Counts map[string]int `json:"counts"`
			}{span, counts})
		}
		_, err = fmt.Fprintf(out, "%d added, %d changed and %d deleted from %s to %s.\n%s",
			counts["added"], counts["changed"], counts["deleted"], pointText(span.From), pointText(span.To), timeNote(from, end))
		return err
	})
}

func (c *dataDiff) print(out *listing, kind, key string, p keyfile.Pair) error {
	if out.json {
		return out.item("keys", struct {
			Change string `json:"change"`
			jsonKey
			jsonPair
		}{kind, keyInJSON(key), c.pairInJSON(p, c.Values)})
	}
	note := ""
	if kind == "changed" && p.Old.Lease != p.New.Lease {
		note = "  (its lease changed)"
	}
	err := out.line("", "%-8s %s%s", kind, human.Escaped(key), note)
	if c.Decode {
		_, err = out.WriteString(c.diffLines(p, c.Values))
	} else if c.Values {
		_, err = out.WriteString(valueLines(p.Old, p.New))
	}
	return err
}
