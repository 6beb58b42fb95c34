package cli

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/format"
	"github.com/quorate/quorate/internal/sys/input"
)

// journalCmd reads what the agents write down before each irreversible step.
type journalCmd struct {
	List   journalList   `cmd:"" default:"withargs" help:"List the journal's entries, oldest first."`
	Replay journalReplay `cmd:"" help:"Repeat each recorded decision from its recorded facts. Exit code 1 if this version decides differently."`
}

type journalList struct {
	recorded
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: table, or json with all the facts that each node recorded."`
}

// journalRow has widths of its own: a table that measures itself would hold all entries.
const (
	journalRow  = "%-24s  %-16s  %-12s  %s\n"
	journalTime = "2006-01-02T15:04:05.000Z"
)

func (c *journalList) Run(ctx context.Context, to streams) error {
	if err := errors.Join(c.problems(ctx)...); err != nil {
		return input.Bad(err)
	}
	if c.Output == "json" {
		return c.printJSON(ctx, to)
	}
	n := 0
	return c.each(ctx, "", to.err, func(e journalled) error {
		if n++; n == 1 {
			fmt.Fprintf(to.out, journalRow, "TIME", "ENTRY", "NODE", "DECISION")
		}
		return e.print(to.out, plan.JournalLine(e.Decision))
	})
}

// printJSON writes what writeJSON would of the list, one by one.
func (c *journalList) printJSON(ctx context.Context, to streams) error {
	list := jsontext.NewEncoder(to.out, jsontext.WithIndent("  "), jsontext.PreserveRawStrings(true))
	if err := list.WriteToken(jsontext.BeginArray); err != nil {
		return err
	}
	err := c.each(ctx, "", to.err, func(e journalled) error {
		text, err := format.Marshal(e.Entry) // --file reads the list again
		if err != nil {
			return err
		}
		return list.WriteValue(text)
	})
	if err != nil {
		return err // and no end: half a list is not to be taken for all of it
	}
	return list.WriteToken(jsontext.EndArray)
}

func (e journalled) print(out io.Writer, what string) error {
	_, err := fmt.Fprintf(out, journalRow, e.At.UTC().Format(journalTime), e.Nonce, e.Node, what)
	return err
}

type journalReplay struct {
	Entry string `arg:"" optional:"" help:"ID of one entry, from quorate journal; its rejected alternatives are shown too. Default: all entries."`
	recorded
	report
}

// replayed is one entry of the JSON output.
type replayed struct {
	At    time.Time `json:"at"`
	Entry string    `json:"entry"`
	Node  string    `json:"node"`
	Same  bool      `json:"same"`
	// TooOld is set for an entry that is not the same and does not count as different.
	TooOld bool   `json:"too_old,omitempty"`
	Then   string `json:"then"`
	Now    string `json:"now"`
}

func (c *journalReplay) problems(ctx context.Context) []error {
	all := c.recorded.problems(ctx)
	if c.Entry != "" && (c.Since != "" || c.Last != 0) {
		all = append(all, errors.New("entry: cannot be combined with --since or --last"))
	}
	return all
}

func (c *journalReplay) Run(ctx context.Context, to streams) error {
	if err := errors.Join(c.problems(ctx)...); err != nil {
		return input.Bad(err)
	}
	n, others, out := 0, 0, c.text(to)
	results := []replayed{}
	var now control.Explanation
	err := c.each(ctx, c.Entry, to.err, func(e journalled) error {
		n++
		now = agent.Explain(e.Observation)
		same := e.Matches(now.Decision)
		tooOld := !same && e.IsTooOld()
		results = append(results, replayed{e.At, e.Nonce, e.Node, same, tooOld, e.Decision, now.Decision.String()})
		switch {
		case same:
			return e.print(out, "same")
		case tooOld:
			return e.print(out, "too old to replay")
		}
		others++
		return e.print(out, fmt.Sprintf("differs\n  then  %s\n  now   %s", plan.JournalLine(e.Decision), plan.JournalLine(now.Decision.String())))
	})
	switch {
	case err != nil:
		return err
	case n == 0 && c.Entry != "":
		return input.Bad(fmt.Errorf("entry: %s: no readable entry has this ID; `quorate journal` lists them", c.Entry))
	case n == 1 && !results[0].TooOld:
		printExplanation(out, now)
	}
	if err := c.result(to, results); err != nil {
		return err
	}
	if others > 0 {
		return exitWith(1)
	}
	return nil
}
