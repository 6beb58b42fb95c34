package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/sys/input"
)

// backupPrune lets old backups go.
type backupPrune struct {
	config.Stored
	nodeFile
	report
	KeepLast    int  `key:"backup-keep" default:"10" placeholder:"N" help:"Keep the newest N snapshots, and the log since the oldest of them (default ${default})."`
	KeepHourly  int  `key:"backup-keep-hourly" default:"24" placeholder:"N" help:"Keep one snapshot for each of the last N hours that have one (default ${default})."`
	KeepDaily   int  `key:"backup-keep-daily" default:"7" placeholder:"N" help:"The same for days, in UTC (default ${default})."`
	KeepWeekly  int  `key:"backup-keep-weekly" default:"4" placeholder:"N" help:"The same for weeks, from Monday (default ${default})."`
	KeepMonthly int  `key:"backup-keep-monthly" default:"0" placeholder:"N" help:"The same for months (default ${default})."`
	DryRun      bool `help:"Show what would be deleted; delete nothing."`
	Yes         bool `short:"y" help:"Do not ask for confirmation."`
}

func (*backupPrune) needs() need { return needStore }

func (c *backupPrune) policy() plan.Retention {
	return plan.Retention{Last: c.KeepLast, Hourly: c.KeepHourly, Daily: c.KeepDaily, Weekly: c.KeepWeekly, Monthly: c.KeepMonthly}
}

// problems is everything that is wrong with the flags.
func (c *backupPrune) problems(context.Context) []error {
	var all []error
	if c.KeepLast < 1 {
		all = append(all, fmt.Errorf("keep-last: %d: want 1 or more", c.KeepLast))
	}
	for _, class := range []struct {
		key string
		n   int
	}{{"keep-hourly", c.KeepHourly}, {"keep-daily", c.KeepDaily}, {"keep-weekly", c.KeepWeekly}, {"keep-monthly", c.KeepMonthly}} {
		if class.n < 0 {
			all = append(all, fmt.Errorf("%s: %d: want 0 or more", class.key, class.n))
		}
	}
	return append(all, c.Stored.Validate()...)
}

// pruned is the JSON output: what was deleted, or would be.
type pruned struct {
	DryRun      bool             `json:"dry_run"`
	Backups     []cluster.Backup `json:"backups"`
	LogSegments int              `json:"log_segments"`
}

// pruning is what is to go.
type pruning struct {
	backups []cluster.Backup
	whole   []chain.Chain // whole chains
	begins  []beginning
	log     plan.LogRetention
	unread  error // of chains that stay, because nobody can tell what of them is to go
}

// beginning is the part of a chain that is to go.
type beginning struct {
	chain.Chain
	gone chain.Chain
}

func (b beginning) String() string {
	return fmt.Sprintf("%d of %d segments, %s", b.gone.Len(), b.Len(), size(b.gone.Size()))
}

func (c *backupPrune) Run(ctx context.Context, to streams) error {
	if err := errors.Join(c.problems(ctx)...); err != nil {
		return input.Bad(err)
	}
	st, err := archive.Open(ctx, c.Stored)
	if err != nil {
		return err
	}
	defer st.Close()
	p, err := c.decide(ctx, st, to)
	if err != nil {
		return withOtherClusters(ctx, c.Place, err)
	}
	out, done := c.text(to), pruned{DryRun: c.DryRun, Backups: list(p.backups)}
	for _, b := range p.backups {
		fmt.Fprintf(out, "%s  epoch %d, revision %d, of %s\n", b.Key, b.Epoch, b.Revision, b.At.UTC().Format(time.RFC3339))
	}
	for _, l := range p.whole {
		done.LogSegments += l.Len()
		fmt.Fprintf(out, "the log of epoch %d, chain %d: all of it, %s\n", l.Epoch, l.Number, size(l.Size()))
	}
	for _, l := range p.begins {
		done.LogSegments += l.gone.Len()
		fmt.Fprintf(out, "the log of epoch %d, chain %d: %s, everything before index %d\n", l.Epoch, l.Number, l, p.log.From[l.Epoch]+1)
	}
	switch {
	case len(p.backups)+len(p.whole)+len(p.begins) == 0:
		fmt.Fprintln(out, "nothing to delete")
	case c.DryRun:
	case !c.Yes && !agreed(ctx, out, "Delete these permanently?"):
		return input.Bad(errors.New("not confirmed: nothing was done (--yes skips the question)"))
	default:
		if err := p.do(ctx, st); err != nil {
			return errors.Join(err, p.unread)
		}
	}
	return errors.Join(c.result(to, done), p.unread)
}

// decide reads the best backup whole before anything else may go: it stays, as does what a
// proof has found good, and newer ones that are no good do not count.
func (c *backupPrune) decide(ctx context.Context, st *archive.Archive, to streams) (pruning, error) {
	choice, err := st.Choose(ctx, archive.Target{NoLog: true}, archive.EveryByte)
	if choice.Shortfall(archive.BackupsRolledBack) != nil { // the log may make up for it, but can be long
		choice, err = st.Choose(ctx, archive.Target{Rejected: choice.Rejected}, archive.EveryByte)
	}
	bad := map[string]bool{}
	for _, p := range choice.Unusable() {
		fmt.Fprintf(to.err, "not counted: %s\n", p)
		bad[p.Key] = true
	}
	if archive.NoneUsable(err) {
		return pruning{}, errNoGoodBackup
	}
	if err = cmp.Or(err, choice.Shortfall(archive.BackupsRolledBack)); err != nil {
		return pruning{}, err
	}
	best := choice.Plan.Base
	all, _, err := backup.List(ctx, st.Sealed)
	if err != nil {
		return pruning{}, err
	}
	var good []cluster.Backup
	for _, b := range all {
		if !bad[b.Key] {
			good = append(good, b)
		}
	}
	proven, err := backup.Proven(ctx, st.Store)
	if err != nil {
		return pruning{}, err
	}
	p := pruning{backups: plan.Retain(good, c.policy(), time.Now(), append(proven, best.Key)...)}
	if len(proven) == 0 {
		proven = []string{best.Key}
	}
	p.log = plan.RetainLog(except(good, p.backups), c.policy(), proven...)
	chains, err := chain.List(ctx, st.Store, 0)
	for _, l := range chains {
		from, drop := p.log.Of(l.Epoch, l.History())
		switch {
		case drop:
			p.whole = append(p.whole, l)
		case from > 0 && l.Len() > 1:
			gone, err := st.Log.Expired(ctx, l, from)
			if gone.Len() > 0 {
				p.begins = append(p.begins, beginning{l, gone})
			}
			p.unread = errors.Join(p.unread, err)
		}
	}
	return p, err
}

// do deletes, the backups first: a log without its snapshot is only rubbish.
func (p pruning) do(ctx context.Context, st *archive.Archive) error {
	err := backup.Prune(ctx, st.Sealed, p.backups)
	for _, l := range p.whole {
		_, failed := chain.Drop(ctx, st.Store, l)
		err = errors.Join(err, failed)
	}
	for _, l := range p.begins {
		_, failed := st.Log.Prune(ctx, st.Store, l.Chain, p.log.From[l.Epoch])
		err = errors.Join(err, failed)
	}
	if len(p.whole)+len(p.begins) > 0 {
		_ = chain.NoteStarts(ctx, st.Store) // only a hint, and this user may have no right to write
	}
	return err
}

func except(all, gone []cluster.Backup) (left []cluster.Backup) {
	keys := map[string]bool{}
	for _, b := range gone {
		keys[b.Key] = true
	}
	for _, b := range all {
		if !keys[b.Key] {
			left = append(left, b)
		}
	}
	return left
}
