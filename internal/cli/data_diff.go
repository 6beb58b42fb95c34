package cli

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/config/human"
	"github.com/quorate/quorate/internal/etcd/keyfile"
)

type dataDiff struct {
	From   point   `required:"" placeholder:"REVISION|TIME" help:"The first state, given as for restore --at."`
	To     *point  `placeholder:"REVISION|TIME" help:"The second state. Default: the newest stored state."`
	Prefix keyText `placeholder:"PREFIX" help:"Compare only the keys under this prefix."`
	Values bool    `help:"Print the old and the new values. They may be secrets."`
	dataSource
}

func (c *dataDiff) Run(ctx context.Context, to streams) error {
	keys, badKeys := c.prefix(c.Prefix)
	from, badFrom := target("from", &c.From)
	end, badEnd := target("to", c.To)
	if err := errors.Join(badKeys, badFrom, badEnd); err != nil {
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
			Old *jsonVersion `json:"old,omitempty"`
			New *jsonVersion `json:"new,omitempty"`
		}{kind, keyInJSON(key), versionInJSON(p.Old, c.Values), versionInJSON(p.New, c.Values)})
	}
	note := ""
	if kind == "changed" && p.Old.Lease != p.New.Lease {
		note = "  (its lease changed)"
	}
	err := out.line("", "%-8s %s%s", kind, human.Escaped(key), note)
	for i, kv := range []*mvccpb.KeyValue{p.Old, p.New} {
		if c.Values && kv != nil {
			_, err = fmt.Fprintf(out, "       %c %s\n", "-+"[i], human.Escaped(string(kv.Value)))
		}
	}
	return err
}
