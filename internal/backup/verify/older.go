package verify

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/seal"
)

// This file keeps trouble with an older object from hiding the verdicts on the others.

// passOver keeps the error of an object that could not be read for the end of Run. It returns
// the error if the store fails altogether.
func (c *Job) passOver(ctx context.Context, st *archive.Archive, err error) error {
	if c.newest == "" {
		return err
	}
	if _, down := st.Read(ctx, c.newest); down != nil {
		return err
	}
	if !c.Earlier || !errors.Is(err, seal.ErrNoIdentity) { // status says how far back the keys reach
		c.unread = append(c.unread, err)
	}
	return nil
}

// judgeManifests returns the verdicts on unusable manifests. Older ones count only if they were asked for.
func (c *Job) judgeManifests(problems []backup.Problem, warnings io.Writer) (all []Verdict) {
	for _, p := range problems {
		switch unread := errors.Is(p.Err, backup.ErrUnread); {
		case !c.All && len(c.Keys) == 0 && (unread || backup.CompareKeys(p.Key, c.newest) < 0):
			fmt.Fprintf(warnings, "skipped: %s\n", p)
		case unread:
			c.unread = append(c.unread, p.Err)
		default:
			all = append(all, Verdict{Key: p.Key, Problem: p.Err.Error()})
		}
	}
	return all
}
