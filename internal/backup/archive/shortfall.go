package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Kind is a way in which a plan falls short of its target.
type Kind int

const (
	// UnusableBackup is a newer backup that cannot be used, and holds writes that the plan lacks.
	UnusableBackup Kind = iota
	// BrokenLog is a missing or damaged segment before the target.
	BrokenLog
	// BackupsRolledBack is a signed record of a newer backup than the plan reaches.
	BackupsRolledBack
	// LogRolledBack is a signed record of a longer log.
	LogRolledBack
	// NotStored is a target in a gap of what is stored, or after its end.
	NotStored
	// MissingEtcd is a log that no available etcd version can replay.
	MissingEtcd
)

// Shortfall is one reason why a plan may not reach its target.
type Shortfall struct {
	Kind Kind
	Err  error
}

// Shortfall returns the cause of the shortfall of that kind, or nil if there is none.
func (c Choice) Shortfall(k Kind) error {
	s, _ := cluster.First(c.Shortfalls, func(s Shortfall) bool { return s.Kind == k })
	return s.Err
}

func (c *Choice) add(k Kind, err error) { c.Shortfalls = append(c.Shortfalls, Shortfall{k, err}) }

// addIf adds err as a shortfall if it is the given sentinel. It returns any other error.
func (c *Choice) addIf(k Kind, err, sentinel error) error {
	if !errors.Is(err, sentinel) {
		return err
	}
	c.add(k, err)
	return nil
}

// addLosses adds what the plan itself shows.
func (c *Choice) addLosses() {
	p := c.Plan
	if i := slices.IndexFunc(p.Passed, func(b replay.Passed) bool { return b.Lost }); i >= 0 {
		c.add(UnusableBackup, refusal{unusable(p.Passed[i])})
	}
	if why := p.Damage(); why != "" {
		c.add(BrokenLog, refusal{fmt.Errorf("the log is broken: %s", why)})
	}
	if err := p.Short(); err != nil && len(c.Shortfalls) == 0 { // otherwise the damage is the reason
		c.add(NotStored, err)
	}
}

func unusable(b replay.Passed) error {
	return fmt.Errorf("a newer backup cannot be used: %s: %s", b.Key, b.Why)
}

// addRollbacks compares a plan for everything stored with the signed records of how far the
// store once reached.
func (c *Choice) addRollbacks(ctx context.Context, st backup.Store, noted cluster.LogEnd) error {
	b := c.Plan.Backup()
	if now := b.Stored(); !now.Covers(noted.Stored()) {
		c.add(LogRolledBack, fmt.Errorf("%w: the stored log previously reached epoch %d, index %d, but now ends at epoch %d, index %d",
			backup.ErrUntrusted, noted.Epoch, noted.Index, now.Epoch, now.Index))
	}
	return c.addIf(BackupsRolledBack, backup.NotOlder(ctx, st, b), backup.ErrUntrusted)
}

// Refusal is a command's error for the shortfalls, or nil if there are none. It names the point
// that can be restored instead. If kinds are given, only those count.
func (c Choice) Refusal(kinds ...Kind) error {
	meant := slice.Where(c.Shortfalls, func(s Shortfall) bool { return len(kinds) == 0 || slices.Contains(kinds, s.Kind) })
	return errors.Join(slice.Map(meant, func(s Shortfall) error { return fmt.Errorf("%w%s", s.Err, advice(s.Kind, c.Plan)) })...)
}

func advice(k Kind, p replay.Plan) string {
	switch k {
	case UnusableBackup:
		return fmt.Sprintf("\nnothing was restored; the best alternative is %s and the log after it, up to revision %d; to restore that, use --at %s",
			p.Base.Key, max(p.Base.Revision, p.Last.Revision), cutOf(p))
	case BrokenLog:
		after := ""
		if p.Cut != (replay.Cut{}) {
			after = fmt.Sprintf("; %s may be after the break", p.Cut)
		}
		return after + "; to restore the state before the break, use --at " + cutOf(p) + p.Next()
	case BackupsRolledBack, LogRolledBack:
		return "; to restore what remains, use --at " + cutOf(p)
	}
	return ""
}

// Explain adds the last restorable point to an error from reading a plan's log, if a segment is
// at fault. It reads the log again, up to that segment.
func (s *Archive) Explain(ctx context.Context, p replay.Plan, err error) error {
	if !chain.IsBad(err) {
		return err
	}
	intact, failed := p.Whole(ctx, s.Source())
	if failed != nil || intact.Broken == "" {
		return err
	}
	return fmt.Errorf("%w\nnothing was restored%s", err, advice(BrokenLog, intact))
}

// Incomplete is the refusal for a result that ends before an unusable newer backup, or nil.
// Segments give only a lower bound of their revision, so Choose cannot always tell.
func Incomplete(r replay.Result) error {
	b := r.Lacks()
	if b == nil {
		return nil
	}
	return fmt.Errorf("%w; the log ends earlier, at revision %d, so nothing was restored; to restore what remains, use --at %s",
		unusable(*b), r.Revision, cutOf(r.Plan))
}

// cutOf is the value of --at for the plan's end. A snapshot may hold a little more than its
// manifest says, so a plan without a log also gets the snapshot's time.
func cutOf(p replay.Plan) string {
	if p.Segments > 0 {
		return p.EndCut()
	}
	return fmt.Sprintf("%s (or %s for the snapshot alone)", p.EndCut(), SameAs(p))
}

// SameAs is the value of --at that restores exactly what the plan does.
func SameAs(p replay.Plan) string {
	if p.Segments > 0 {
		return p.EndCut()
	}
	return p.Base.At.UTC().Format(time.RFC3339Nano)
}
