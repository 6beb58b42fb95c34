package restore

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/replay"
)

// This file makes members that are restored on different machines have one state.

// FixedPoint is the value of --at that gives the plan's state on every machine, whatever is stored later.
func FixedPoint(p replay.Plan) string {
	line := replay.LineOf(p.Base)
	switch {
	case p.Cut.Revision > 0:
		return fmt.Sprintf("%s@%d", line, p.Cut.Revision)
	case p.Cut.Index > 0:
		return fmt.Sprintf("%s@index=%d", line, p.Cut.Index)
	case p.Segments > 0 || p.Base.History.Salvaged():
		return fmt.Sprintf("%s@index=%d", line, p.End())
	}
	return p.Base.Key // a snapshot may hold a little more than its manifest says
}

// PointError refuses a value of --at that gives another state on each machine.
type PointError struct {
	Why   string
	Fixed string // what it gives here and now, as FixedPoint
}

func (e *PointError) Error() string {
	return fmt.Sprintf("at: %s, so the members would not form one cluster; use --at %s on every member", e.Why, e.Fixed)
}

// checkPoint is for a run that restores one member of several.
func (c *Job) checkPoint(p replay.Plan) error {
	if c.AtDiffers == "" {
		return nil
	}
	return &PointError{Why: c.AtDiffers, Fixed: FixedPoint(p)}
}

// settle returns the backup.Target.Settle of every restore and export. It keeps the members' identity in c.
func (c *Job) settle(p replay.Plan, warnings io.Writer, say replay.Progress) func(context.Context, string) (string, uint64, error) {
	return func(ctx context.Context, db string) (_ string, _ uint64, err error) {
		if !c.Exact { // etcd must take writes, with no agent to repair it
			if err = backup.Renew(db); err == nil {
				err = backup.Shrink(ctx, db, c.Bump > 0, func(done, total int64) { say("defragmenting", done, total) })
			}
		}
		if errors.As(err, new(*backup.SpaceError)) {
			fmt.Fprintf(warnings, "warning: the restore goes on without %v. Run `quorate etcdctl defrag` once etcd serves\n", err)
		} else if err != nil {
			return "", 0, err
		}
		state, err := backup.StateOf(db, c.Bump == 0)
		c.settled = c.identityOf(p, state)
		return c.settled.token, c.settled.bump, err
	}
}
