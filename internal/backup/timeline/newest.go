package timeline

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
)

// ErrDataLost means that the newest stored state is of an etcd that has lost its data.
var ErrDataLost = errors.New("etcd has lost its data, so the newest stored state may not be the one that you want")

// lossesShown bounds the states that are read to count their keys. The oldest matter most.
const lossesShown = 3

// CheckNewest returns ErrDataLost, with the states to choose from, if no point was asked for and such
// a loss is unacknowledged. Every command that hands out a state calls it first, with its plan.
func (r *Reader) CheckNewest(ctx context.Context, asked replay.Cut, p replay.Plan) error {
	newest := replay.LineOf(p.Base)
	if asked != (replay.Cut{}) || !(replay.Line{Epoch: 1}).Before(newest) {
		return nil
	}
	before, err := r.beforeLosses(ctx, p)
	if err != nil {
		return fmt.Errorf("%w; to take the newest state without this check, use --at %s", err, newest)
	}
	if len(before) == 0 {
		return nil
	}
	var states strings.Builder
	for _, line := range before[:min(len(before), lossesShown)] {
		fmt.Fprintf(&states, "\n  before the loss:  --at %s  %s", line, r.describe(ctx, line))
	}
	if more := len(before) - lossesShown; more > 0 {
		fmt.Fprintf(&states, "\n  `quorate backup list` shows %d more", more)
	}
	fmt.Fprintf(&states, "\n  newest:           --at %s  %s", newest, r.describe(ctx, newest))
	return fmt.Errorf("%w; choose one:%s\nonce etcd has the right data, `quorate acknowledge` makes the newest state the default again", ErrDataLost, &states)
}

// beforeLosses returns the histories before p's that ended with an unacknowledged loss of etcd's data.
func (r *Reader) beforeLosses(ctx context.Context, p replay.Plan) (lines []replay.Line, _ error) {
	first := p.Base.Epoch // agents repeat these losses in each epoch, except those of 0.3.0
	if p.Base.BackupOnly {
		first = 1
	}
	open, err := r.archive.OpenLosses(ctx, first, p.Base.Epoch)
	for _, l := range open {
		line, lost, err := r.archive.LostData(ctx, l, p.Base)
		if err != nil {
			return nil, err
		}
		if lost {
			lines = append(lines, line)
		}
	}
	return lines, err
}

// describe returns the keys, revision and time at the end of a history.
func (r *Reader) describe(ctx context.Context, line replay.Line) string {
	last, err := r.LastState(ctx, line)
	if err != nil {
		return fmt.Sprintf("(its keys could not be counted: %v)", err)
	}
	return fmt.Sprintf("%s at revision %d, as of %s", english.Plural(int(last.Keys), "key", ""), last.Revision, last.At.Format(time.RFC3339))
}

// LastState reads the end of a history.
func (r *Reader) LastState(ctx context.Context, line replay.Line) (last cluster.LastState, err error) {
	quiet := *r
	quiet.Warn = func(string) {}
	err = quiet.Read(ctx, replay.Cut{In: line}, func(at cluster.Point, keys *keytable.Table) error {
		last = cluster.LastState{Revision: at.Revision, At: at.Time}
		for range keys.Sizes(keytable.Range{}) {
			last.Keys++
		}
		return nil
	})
	return last, err
}
