package replay

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
)

// Cut is where a restore ends: at the first of an index, a revision or a moment.
// At most one is set; the zero Cut is everything that is stored.
type Cut struct {
	Index    uint64        // of the last entry that is applied
	Epoch    cluster.Epoch // in which the index is; 0: the newest that has it
	Revision int64         // after the entry that makes it
	// Time is by the clock of the node that wrote the log. What is restored is a state that
	// the cluster had within chain.Tolerance of it.
	Time time.Time
	// Name is the name or the key of a snapshot, which is then restored without any log.
	Name string
	// In limits the restore to one history. List resolves it: a Plan's cut has none.
	In Line
}

// Line names one history of one epoch. The zero value names none.
type Line struct {
	Epoch   cluster.Epoch
	History cluster.History
}

// LineOf returns the history that a snapshot belongs to.
func LineOf(b cluster.Backup) Line { return Line{b.Epoch, b.History} }

func lineOfChain(c chain.Chain) Line { return Line{c.Epoch, c.History()} }

// Before reports whether l is an earlier history than m.
func (l Line) Before(m Line) bool { return l.Compare(m) < 0 }

// Compare orders histories, the earliest first.
func (l Line) Compare(m Line) int {
	return cmp.Or(cmp.Compare(l.Epoch, m.Epoch), cmp.Compare(l.History, m.History))
}

// String returns the line as --at takes it.
func (l Line) String() string { return fmt.Sprintf("history=%d/%d", l.Epoch, l.History) }

// parseInLine reads history=EPOCH/N, with an optional @ and a cut within that history.
func parseInLine(s string) (c Cut, err error) {
	line, within, both := strings.Cut(s, "@")
	if both {
		if c, err = ParseCut(within); err != nil {
			return Cut{}, err
		}
	}
	var in Line
	if _, err := fmt.Sscanf(line, "history=%d/%d", &in.Epoch, &in.History); err != nil || in.String() != line || in.Epoch == 0 || in.History < 0 || c.Epoch > 0 || c.In.Epoch > 0 || c.Name != "" {
		return Cut{}, fmt.Errorf("%q: want history=EPOCH/N, such as history=1/0, optionally followed by @REVISION, @TIME or @index=N", s)
	}
	if in.History.Salvaged() && !c.Time.IsZero() {
		return Cut{}, fmt.Errorf("%q: that history comes from a disk, which records no times; use @REVISION or @index=N", s)
	}
	c.In = in
	return c, nil
}

const wantCut = `want a revision, index=N, a snapshot's name, latest, or a time such as 2026-01-31T12:00:00Z or "10m ago"`

// ParseCut reads what people type: a revision, index=N, index=EPOCH/N, a time, a history, or a snapshot's name or key.
// "latest" is the zero Cut.
func ParseCut(s string) (Cut, error) {
	if strings.EqualFold(s, "latest") || strings.EqualFold(s, "newest") {
		return Cut{}, nil
	}
	if strings.HasPrefix(s, "history=") {
		return parseInLine(s)
	}
	if n, isIndex := strings.CutPrefix(s, "index="); isIndex {
		in, n, both := strings.Cut(n, "/")
		if !both {
			in, n = "0", in
		}
		epoch, wrong := strconv.ParseUint(in, 10, 64)
		index, err := strconv.ParseUint(n, 10, 64)
		if wrong != nil || err != nil || index == 0 || both && epoch == 0 {
			return Cut{}, fmt.Errorf("%q: want index=N or index=EPOCH/N, where both numbers are 1 or more", s)
		}
		return Cut{Index: index, Epoch: cluster.Epoch(epoch)}, nil
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		if n < 1 {
			return Cut{}, fmt.Errorf("%q: a revision is 1 or more", s)
		}
		return Cut{Revision: n}, nil
	}
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02T15:04:05Z0700", "2006-01-02 15:04:05Z07:00"} {
		if at, err := time.Parse(layout, s); err == nil {
			return Cut{Time: at}, nil
		}
	}
	if _, isKey := backup.Named(s); isKey || backup.CheckName(s) == nil {
		return Cut{Name: s}, nil
	}
	return Cut{}, fmt.Errorf("%q: %s", s, wantCut)
}

// ParsePast is ParseCut for a point that must not be in the future.
func ParsePast(s string, now time.Time) (Cut, error) {
	cut, err := ParseCut(s)
	if err == nil && cut.Time.After(now) {
		err = fmt.Errorf("%s is in the future; check the time zone", cut)
	}
	return cut, err
}

func (c Cut) String() string {
	switch {
	case c.Name != "":
		return "snapshot " + c.Name
	case c.In.Epoch > 0:
		in := c.In
		c.In = Line{}
		return fmt.Sprintf("%s of history %d of epoch %d", c.String(), in.History, in.Epoch)
	case c.Epoch > 0:
		return fmt.Sprintf("index %d of epoch %d", c.Index, c.Epoch)
	case c.Index > 0:
		return fmt.Sprintf("index %d", c.Index)
	case c.Revision > 0:
		return fmt.Sprintf("revision %d", c.Revision)
	case !c.Time.IsZero():
		return c.Time.UTC().Format(time.RFC3339Nano)
	}
	return "the end"
}

// excludes reports whether the cut names another epoch or history.
func (c Cut) excludes(l Line) bool {
	return c.Epoch > 0 && l.Epoch != c.Epoch || c.In.Epoch > 0 && l != c.In
}

// concerned drops the problems of the epochs and histories that the cut excludes.
func (c Cut) concerned(problems []backup.Problem) []backup.Problem {
	return slices.DeleteFunc(problems, func(p backup.Problem) bool {
		b, known := backup.Named(p.Key)
		return known && c.excludes(LineOf(b))
	})
}

// reached says that an applier stands at the cut.
func (c Cut) reached(a *Applier) bool {
	return c.Index > 0 && a.Index() >= c.Index || c.Revision > 0 && a.Revision() >= c.Revision
}

// passed says that a worker stands behind it.
func (c Cut) passed(at answer) bool {
	return c.Index > 0 && at.Index > c.Index || c.Revision > 0 && at.Revision > c.Revision
}

// exact says that only the applier knows where the cut is.
func (c Cut) exact() bool { return c.Index > 0 || c.Revision > 0 }
