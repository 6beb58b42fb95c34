// Package restore builds data directories from the store, and refuses where that would lose
// writes without the operator's consent.
package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/sys/durable"
	"github.com/quorate/quorate/internal/sys/input"
)

// DefaultBump is the default of --bump.
const DefaultBump = 1_000_000_000

// Job describes a restore. Its exported fields are the flags of `quorate restore`.
type Job struct {
	Stored                         archive.Settings
	To, Name, InitialCluster, Etcd string
	From                           string  // a data directory that takes the store's place; only for Replace
	At, Token                      *string // nil: not given
	Bump                           uint64
	DryRun, Verify                 bool
	Exact, AllowOldAuth, NoFiles   bool
	// KeepWrites says that At or From stands for the newest state, as another member has found it.
	KeepWrites bool
	// ExactBump says that the operator has chosen Bump, so that earlier restores do not raise it.
	ExactBump bool
	// AtDiffers says why At, as it was typed, is another instant on another machine. Empty: it is not.
	AtDiffers string

	cut     replay.Cut
	members types.URLsMap
	inPlace bool
	since   since
	settled identity // zero until the database is restored
	from    oldData  // what From holds
	// beneathWAL is the stored state that takes the place of From's database, if that cannot be read.
	beneathWAL replay.Plan
	// lastWrite names From's last write. It keeps logs apart that differ and reach the same revision.
	lastWrite string
}

// Output receives what a restore reports.
type Output struct {
	Warnings io.Writer             // and progress
	Planned  func(Rehearsal) error // the result of a dry run
	Built    func(Result) error
}

// Problems is everything that is wrong with the input of Run, each with its flag.
func (c *Job) Problems(context.Context) []error {
	all := problems(c.commonProblems())
	if c.InitialCluster == "" {
		_, err := membersOf("")
		all.add("initial-cluster", err)
	}
	switch {
	case c.To != "":
		if err := empty(c.To); err != nil {
			all.add("to", err)
		} else {
			all.add("to", makeable(c.To))
		}
	case !c.DryRun:
		all.add("to", errors.New("not given: want the data directory to create, or --in-place to replace the data of this machine's etcd, or --dry-run"))
	}
	return all
}

type problems []error

func (p *problems) add(flag string, err error) {
	if err != nil {
		*p = append(*p, fmt.Errorf("%s: %w", flag, err))
	}
}

// commonProblems are those of Run and Replace alike. It parses the flags.
func (c *Job) commonProblems() []error {
	all := problems(c.Stored.Validate())
	var err error
	if c.At != nil {
		c.cut, err = replay.ParseCut(*c.At)
		all.add("at", err)
	}
	if c.Token != nil && *c.Token == "" {
		all.add("token", errors.New("empty: give a value, or omit --token"))
	}
	all.add("etcd", etcdThere(c.Etcd))
	if c.InitialCluster != "" {
		c.members, err = membersOf(c.InitialCluster)
		all.add("initial-cluster", err)
		if _, listed := c.members[c.Name]; c.Name != "" && err == nil && !listed {
			all.add("name", fmt.Errorf("%q is not in initial-cluster: want one of its names", c.Name))
		}
	}
	if c.Exact && c.ExactBump && c.Bump > 0 {
		all.add("bump", errors.New("cannot be combined with --exact, which keeps the revision"))
	} else if c.Exact {
		c.Bump = 0
	}
	if c.Bump > 1<<40 {
		all.add("bump", fmt.Errorf("%d: want at most %d", c.Bump, uint64(1)<<40))
	}
	if c.From != "" && (c.At != nil || c.DryRun) {
		all.add("from", errors.New("cannot be combined with --at or --dry-run"))
	}
	if c.Verify && !c.DryRun {
		all.add("verify", errors.New("requires --dry-run: a real restore already verifies every byte"))
	}
	return all
}

func (c *Job) open(ctx context.Context) (*archive.Archive, error) {
	st, err := archive.Open(ctx, c.Stored)
	if err == nil {
		st.Etcds = archive.EtcdsOf(c.Etcd, "")
	}
	return st, err
}

// Run builds the data directories or, for a dry run, plans them.
func (c *Job) Run(ctx context.Context, to Output) error {
	if err := errors.Join(c.Problems(ctx)...); err != nil {
		return input.Bad(err)
	}
	st, err := c.open(ctx)
	if err != nil {
		return err
	}
	defer st.Close()
	if c.DryRun {
		planned := to.Planned
		to.Planned = func(dry Rehearsal) error {
			defer warnOfKubernetes(ctx, st, dry.Plan, nil, to.Warnings)
			return planned(dry)
		}
		return c.rehearse(ctx, st, to)
	}
	done, err := c.restore(ctx, st, to, func(p replay.Plan) (replay.Result, error) { return c.build(ctx, st.Source(), p, to) })
	if err != nil {
		return err
	}
	if done.Keys, err = backup.CountKeys(datadir.ToBackendFileName(done.Dirs[0])); err != nil {
		return fmt.Errorf("counting the restored keys: %w", err)
	}
	if done.Plan.Base.BackupOnly {
		done.Voters = voting(c.since.stored.list.Members)
	}
	warnOfKubernetes(ctx, st, done.Plan, &done, to.Warnings)
	return to.Built(done)
}

// restore calls build with the best plan, and with the next if that one's snapshot is damaged.
func (c *Job) restore(ctx context.Context, st *archive.Archive, to Output, build func(replay.Plan) (replay.Result, error)) (Result, error) {
	var r replay.Result
	warn, began := &warnings{to: to.Warnings, namedHistory: c.inPlace && c.cut.In.Epoch > 0}, time.Now()
	isOneOfSeveral := c.Name != "" && len(c.members) > 1
	p, err := st.Restore(ctx, archive.Target{Cut: c.cut}, func(p replay.Plan) (err error) {
		if err := c.checkNewest(ctx, st, p, to); err != nil {
			return err
		}
		if err := c.checkPoint(p); err != nil && isOneOfSeveral {
			return input.Bad(err)
		}
		if err := c.readSince(ctx, st, p); err != nil && (c.inPlace || isOneOfSeveral) {
			return err
		} else if err != nil { // no other machine must come to the same result
			warn.once("warning: %v", err)
		}
		warn.ofPlan(p)
		if c.Token != nil && isOneOfSeveral && c.cut == (replay.Cut{}) { // a derived token tells them apart
			warn.once("warning: members that share a token must have identical data; restore the others with --at %s, so that later writes are excluded", archive.SameAs(p))
		}
		r, err = build(p)
		return err
	})
	warn.ofPlan(p)
	if err != nil {
		return Result{}, c.blameAt(p, st.WithRanges(ctx, err))
	}
	for _, text := range r.Warnings() {
		warn.once("WARNING: %s", text)
	}
	return c.result(r, time.Since(began)), nil
}

// checkNewest asks for --at if etcd has lost its data.
func (c *Job) checkNewest(ctx context.Context, st *archive.Archive, p replay.Plan, to Output) error {
	r := timeline.New(st, timeline.Options{Dir: os.TempDir(), Progress: progressTo(to.Warnings), Warn: func(string) {}})
	return backup.WithTempAdvice(r.CheckNewest(ctx, c.cut, p))
}

// blameAt names --at in an error about a point that is not stored. If there is no plan at all,
// the point counts as bad input.
func (c *Job) blameAt(p replay.Plan, err error) error {
	switch {
	case c.At == nil || !errors.Is(err, replay.ErrNothing):
		return err
	case p.Base.Key == "":
		return input.Bad(fmt.Errorf("at: %w", err))
	}
	return fmt.Errorf("at: %w", err)
}

// unfinished is where a run works, within the target: a rename out of it is what
// makes a data directory exist.
const unfinished = ".quorate-restore"

func (c *Job) build(ctx context.Context, src replay.Source, p replay.Plan, to Output) (r replay.Result, err error) {
	made := missing(c.To)
	held, err := hold(c.To)
	if err != nil {
		return r, err
	}
	defer held.Close()
	if made != "" {
		handOver(made) // now: what a run leaves that fails, the next one takes for the owner's
	}
	work := filepath.Join(c.To, unfinished)
	if err := os.RemoveAll(work); err != nil {
		return r, err
	}
	if err := os.Mkdir(work, 0o700); err != nil {
		return r, err
	}
	defer func() {
		err = errors.Join(err, os.RemoveAll(work))
		if err != nil && made != "" {
			os.Remove(c.To) // only if it is empty
		}
	}()
	if r, err = c.stage(ctx, src, p, work, to); err != nil {
		return r, err
	}
	handOver(work)
	for _, t := range c.targets(work) {
		from, into := t.DataDir, filepath.Join(c.To, t.Name)
		if c.alone() {
			from, into = datadir.ToMemberDir(from), datadir.ToMemberDir(c.To)
		}
		if err := durable.Rename(from, into); err != nil {
			return r, err
		}
	}
	return r, nil
}

// stage builds each member's data directory in work, under the member's name.
func (c *Job) stage(ctx context.Context, src replay.Source, p replay.Plan, work string, to Output) (replay.Result, error) {
	targets, say := c.targets(work), progressTo(to.Warnings)
	targets[0].Settle = c.settle(p, to.Warnings, say)
	r, err := replay.Build(ctx, src, p, say, targets...)
	if err == nil {
		err = archive.Incomplete(r)
	}
	return r, err
}

// alone says that --to itself becomes a data directory.
func (c *Job) alone() bool { return c.Name != "" || len(c.members) == 1 }

func (c *Job) targets(work string) (all []backup.Target) {
	for _, name := range slices.Sorted(maps.Keys(c.members)) {
		if c.Name == "" || c.Name == name {
			urls := strings.Join(c.members[name].StringSlice(), ",")
			all = append(all, backup.Target{DataDir: filepath.Join(work, name), Name: name, PeerURL: urls, InitialCluster: c.InitialCluster, Sparing: true})
		}
	}
	return all
}
