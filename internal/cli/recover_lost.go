package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
)

// resolveName replaces a name in --backup with that snapshot's key, and returns the flag's value.
func (c *recoverCmd) resolveName(listed []cluster.Backup) string {
	if b, err := backup.ByName(listed, c.Backup); err == nil {
		c.Backup = b.Key
	}
	return c.Backup
}

// unlisted refuses a --backup that the store does not hold. While nobody can say, it
// is the agent's to judge.
func (c *recoverCmd) unlisted(listed []cluster.Backup, err error) error {
	switch {
	case c.Backup == "", err != nil && !errors.Is(err, control.ErrRefused):
		return nil
	case err != nil:
		return fmt.Errorf("backup: %w", err)
	case !slices.ContainsFunc(listed, func(b cluster.Backup) bool { return b.Key == c.Backup }):
		return fmt.Errorf("%w: backup: %s is not a readable backup; `quorate backup list` lists them", control.ErrRefused, c.Backup)
	}
	return nil
}

// showNamed says what is restored of the backup that --backup names, and what is
// lost by it.
func (c *recoverCmd) showNamed(out io.Writer, epoch cluster.Epoch, now time.Time, listed []cluster.Backup) {
	i := slices.IndexFunc(listed, func(b cluster.Backup) bool { return b.Key == c.Backup })
	what := c.Backup
	if i >= 0 {
		what += fmt.Sprintf(", taken %s ago (revision %d)", now.Sub(listed[i].At).Round(time.Second), listed[i].Revision)
	}
	if !c.NoLog {
		fmt.Fprintf(out, "Epoch %d ends. No disk that answers holds its data: %s is restored, with all of the log stored after it, up to any damage. Later writes are gone.\n", epoch, what)
		return
	}
	fmt.Fprintf(out, "Epoch %d ends. No disk that answers holds its data: %s is restored as it is. What was written after it is gone, although a later log is stored.\n", epoch, what)
	if i > 0 {
		fmt.Fprintf(out, "The newest backup goes farther: %s (revision %d).\n", listed[0].Key, listed[0].Revision)
	}
}

// showPassed says what of the disks that answer an empty cluster leaves behind.
func (c *recoverCmd) showPassed(out io.Writer, passed []plan.Passed) {
	for _, p := range passed {
		word := "to abandon it, add --give-up " + p.Name
		if p.GivenUp {
			word = "you abandon it"
		}
		fmt.Fprintf(out, "%s answers, and its disk holds %s: %s.\n", p.Name, held(p.Disk), word)
	}
	for _, name := range c.GiveUp {
		if !slices.ContainsFunc(passed, func(p plan.Passed) bool { return p.Name == name }) {
			fmt.Fprintf(out, "%s is abandoned, and no data is known to be on its disk.\n", name)
		}
	}
}

// showListed says what an empty cluster loses of the store.
func showListed(out io.Writer, listed []cluster.Backup) {
	if len(listed) > 0 {
		b := listed[0]
		fmt.Fprintf(out, "The store lists %s, the newest %s (epoch %d, revision %d): what they hold is lost if none can be restored.\n",
			counted(len(listed), "backup"), b.Key, b.Epoch, b.Revision)
	}
}

// held is what there is on a disk.
func held(d cluster.Disk) string {
	var parts []string
	if d.State == cluster.DiskData {
		parts = append(parts, fmt.Sprintf("data of epoch %d (term %d index %d)", d.Epoch(), d.Term, d.Index))
	}
	if len(d.Aside) > 0 {
		parts = append(parts, "quarantined data ("+strings.Join(d.Aside, ", ")+")")
	}
	return strings.Join(parts, " and ")
}

// showContinues says what it costs to go on with the remaining members, as after a disk revert.
func showContinues(out io.Writer, s plan.Stakes) {
	if s.Reverted {
		fmt.Fprintf(out, "Epoch %d ends. The next one starts from the reverted disks.\n", s.Epoch)
	} else {
		fmt.Fprintf(out, "Epoch %d does not end: the remaining members are enough for a quorum.\n", s.Epoch)
	}
	b := s.Backup.Value()
	if newest, any := s.Newest(); any && b.Stored().Index > newest.Index {
		fmt.Fprintf(out, "The members that answer LACK writes that the store holds, up to revision %d or later. If no member has them, the cluster goes on without them, "+
			"and `quorate rewind --at history=%d/%d` brings them back.\n", max(b.Revision, b.Log.Revision), s.Epoch, b.Stored().History)
	}
}

// showDropped says what is lost with an entry on which etcd crashes.
func showDropped(out io.Writer, f cluster.FatalEntry) {
	where := "the store"
	if f.Node != "" {
		where = "the log of " + f.Node
	}
	fmt.Fprintf(out, "The cluster continues from entry %d of epoch %d, in %s.\n", f.Index-1, f.Epoch, where)
	fmt.Fprintf(out, "It loses entry %d, which is %s, and %s after it. An etcd that crashes on that entry has acknowledged none of them.\n",
		f.Index, f.Request, counted(f.Later, "write"))
	fmt.Fprintln(out, "The old data is kept: the members quarantine theirs, and the stored log is not changed.")
}
