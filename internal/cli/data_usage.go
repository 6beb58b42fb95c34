package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/input"
)

type dataUsage struct {
	At     *point  `placeholder:"REVISION|TIME" help:"The state to measure, given as for restore --at. Default: the newest stored state."`
	Depth  int     `default:"2" placeholder:"N" help:"Group keys by their first N parts between slashes (default ${default})."`
	Prefix keyText `placeholder:"PREFIX" help:"Measure only the keys under this prefix."`
	dataSource
}

func (c *dataUsage) Run(ctx context.Context, to streams) error {
	keys, badKeys := c.prefix(c.Prefix)
	at, badAt := target("at", c.At)
	if err := errors.Join(badKeys, badAt); err != nil {
		return err
	}
	if c.Depth < 1 {
		return input.Bad(fmt.Errorf("depth: %d: want 1 or more", c.Depth))
	}
	return c.read(ctx, to, func(r *timeline.Reader, out *listing) error {
		u, err := r.Usage(ctx, keys, at, c.Depth)
		if err != nil {
			return err
		}
		var total timeline.Share
		for _, s := range u.Shares {
			total.Keys, total.Bytes, total.Writes, total.WrittenBytes = total.Keys+s.Keys, total.Bytes+s.Bytes, total.Writes+s.Writes, total.WrittenBytes+s.WrittenBytes
			if err := printShare(out, s); err != nil {
				return err
			}
		}
		if out.json {
			return out.end("prefixes", struct {
				Total       timeline.Share `json:"total"`
				At          cluster.Point  `json:"at"`
				WritesAfter int64          `json:"writes_after_revision"`
			}{total, u.At, u.WritesAfter})
		}
		_, err = fmt.Fprintf(out, "%s and %s at %s.\n%s of %s after revision %d. etcd keeps each write until a compaction.\n%s",
			counted(total.Keys, "key"), humanize.IBytes(uint64(total.Bytes)), pointText(u.At),
			counted(total.Writes, "write"), humanize.IBytes(uint64(total.WrittenBytes)), u.WritesAfter, timeNote(at))
		return err
	})
}

func printShare(out *listing, s timeline.Share) error {
	if out.json {
		return out.item("prefixes", struct {
			jsonPrefix
			timeline.Share
		}{prefixInJSON(s.Prefix), s})
	}
	name := human.Escaped(s.Prefix)
	if s.Prefix == "" {
		name = "(keys without a slash)"
	}
	return out.line("      KEYS      BYTES     WRITES    WRITTEN  PREFIX", "%10d %10s %10d %10s  %s",
		s.Keys, humanize.IBytes(uint64(s.Bytes)), s.Writes, humanize.IBytes(uint64(s.WrittenBytes)), name)
}
