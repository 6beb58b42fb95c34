package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/storage"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/hostfiles"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/sys/input"
)

// Replacement describes a restore in place.
type Replacement struct {
	Site
	Rehearsal // without a dry run, only its Plan is set
	// Members are those of the new cluster, and Self is this machine's.
	Members []cluster.Member
	Self    cluster.Member
	// LastGood is set if this is the last state before etcd lost its data. It is zero if no agent has read that.
	LastGood *cluster.LastState
	// WithAgent are the names of the members that have run an agent.
	WithAgent []string
	// Running says that this member's etcd runs. OthersRunning are the names of the others that do.
	Running       bool
	OthersRunning []string
	Warnings      []string
	// From is the Job's. If it is set, the Plan names no backup.
	From string
	// IsNewest says that the operator wants every write, and no earlier state.
	IsNewest bool
	// Files is what happens to the saved files of this machine.
	Files hostfiles.Plan

	stored storedCluster
	nodes  []string // the warnings that apply once etcd runs again
}

// InitialCluster is Members as etcd's --initial-cluster.
func (r Replacement) InitialCluster() string { return InitialCluster(r.Members) }

// forcedWarning is no refusal, because nothing shows whether the flag has been removed since etcd stopped.
func (r Replacement) forcedWarning() []string {
	if r.ForcesNewCluster && len(r.Members) > 1 {
		return []string{locate.ErrForced.Error()}
	}
	return nil
}

// Replaced is the result of a restore in place.
type Replaced struct {
	Result
	Quarantine Quarantine
	Undo       WayBack
	// UndoInterrupted takes the place of Undo to bring back the data from before an interrupted restore,
	// if etcd has had other data since.
	UndoInterrupted WayBack
}

// Operator is who a restore in place talks to.
type Operator interface {
	// Preview shows what will be done. An error ends the restore, which has changed nothing.
	Preview(Replacement) error
	// PreviewFiles is Preview for a restore that puts back only the files.
	PreviewFiles(Replacement) error
	// Done tells the result.
	Done(Replacement, Replaced) error
}

// ErrRunning refuses to replace the data of an etcd that runs.
var ErrRunning = errors.New("etcd is running, so nothing was changed")

// Replace restores the data of the Site's etcd. An empty InitialCluster stands for the members that the
// agents have recorded. It builds the new data before it quarantines the old, and is safe to repeat.
func (c *Job) Replace(ctx context.Context, site Site, operator Operator, to Output) error {
	site, err := site.completed()
	if err := errors.Join(append(c.commonProblems(), err)...); err != nil {
		return input.Bad(err)
	}
	st, err := c.open(ctx)
	if err != nil {
		return err
	}
	defer st.Close()
	r := Replacement{Site: site, From: c.From}
	var stored replay.Plan // the state to restore, as far as the store has it
	if c.From != "" {
		r.Plan, stored, err = c.planFrom(ctx, st, site)
	} else {
		to.Planned = func(dry Rehearsal) error { r.Rehearsal, stored = dry, dry.Plan; return nil }
		err = c.rehearse(ctx, st, to)
	}
	if err != nil {
		return err
	}
	if locate.IsEmbedded(site.DataDir) {
		return c.replaceEmbedded(ctx, st, r, operator)
	}
	if err := c.describe(ctx, st, &r); err != nil {
		return err
	}
	if r.IsNewest = c.KeepWrites || SamePath(c.From, site.DataDir) || c.isLatest(); r.IsNewest && !r.Running {
		if err := c.checkOwnWrites(ctx, st, r); err != nil {
			return err
		}
	}
	if err := site.checkSpace(r.Plan); err != nil {
		return err
	}
	if c.DryRun || !r.Running {
		if err := c.examineState(ctx, st, stored, &r, to); err != nil {
			return err
		}
	}
	if isUnconfirmed := r.Elsewhere == "" && r.Name == "" && r.podDataDir() == ""; isUnconfirmed && !r.HoldsData() && r.pending().Quarantine == "" {
		r.Warnings = append(r.Warnings, r.DataDir+" holds no data of etcd; that is right on a new machine or disk, but check that it is etcd's --data-dir")
	}
	if err := operator.Preview(r); err != nil || c.DryRun {
		return err
	}
	if r.Running && !site.runs() { // in another directory, or on the machine that this one replaces
		return input.Bad(fmt.Errorf("the peer URL %s is in use: %w", r.Self.PeerURLs[0], ErrRunning))
	} else if r.Running {
		return input.Bad(ErrRunning)
	}
	release, err := site.open()
	if err != nil {
		return err
	}
	defer release()
	return c.replace(ctx, st, r, operator, to)
}

// isLatest reports that the job names no state, and so takes all that the store has.
func (c *Job) isLatest() bool { return c.From == "" && c.cut == (replay.Cut{}) }

// examineState adds the warnings about the state to restore, of which the store has the plan, and the files that it needs.
func (c *Job) examineState(ctx context.Context, st *archive.Archive, stored replay.Plan, r *Replacement, to Output) error {
	files, err := c.loadFiles(ctx, st, stored, *r)
	if err != nil {
		return err
	}
	deletions, nodes := files.readKubernetes(ctx, st, stored, nil, os.TempDir(), to.Warnings)
	if c.From == "" { // otherwise they may have ended in writes that the store lacks
		r.Warnings = append(r.Warnings, deletions...)
	} else if stored.End() > c.from.Index {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the log in %s ends at index %d, and that cluster's stored log at %d, so this may lose writes; "+
			"begin on the member whose old log ends last, or use --at %s", c.From, c.from.Index, stored.End(), replay.LineOf(stored.Base)))
	}
	r.Warnings, r.nodes = append(r.Warnings, nodes...), nodes
	return files.plan(r)
}

// describe completes r, and refuses what would not give one cluster.
func (c *Job) describe(ctx context.Context, st *archive.Archive, r *Replacement) (err error) {
	if r.stored, err = readCluster(ctx, st, r.Plan); err != nil && c.InitialCluster == "" {
		return fmt.Errorf("%w; to restore without the stored member list, give --initial-cluster", err)
	}
	if err := c.findMembers(ctx, r); err != nil {
		return input.Bad(err)
	}
	running := answering(ctx, r.Members)
	r.Running = r.runs() || slices.Contains(running, r.Self.Name)
	r.OthersRunning = slices.DeleteFunc(running, func(name string) bool { return name == r.Self.Name })
	if r.Elsewhere != "" {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the agent found etcd in %s, not in %s; omit --to, unless you will change etcd's --data-dir", r.Elsewhere, r.DataDir))
	}
	r.WithAgent = r.stored.list.BackupOnly
	switch good, err := replay.ParseCut(r.stored.lost.Path); {
	case err != nil, c.From != "": // nothing is lost, or the state is not the store's
	case good == c.cut:
		r.LastGood = &r.stored.lost.Last
	case good.In.Before(replay.LineOf(r.Plan.Base)) && !cluster.RestoredSince(r.stored.losses, r.stored.lost):
		r.Warnings = append(r.Warnings, "this state is from after etcd lost its data; the last state before that is --at "+r.stored.lost.Path)
	}
	if len(r.Members) == 1 {
		return nil
	}
	r.Warnings = append(r.Warnings, r.forcedWarning()...)
	if err := c.checkPoint(r.Plan); err != nil {
		return input.Bad(err)
	}
	followsTheLog := c.isLatest() || r.Plan.AfterEnd()
	if followsTheLog && !r.Running && 2*len(r.OthersRunning) > len(r.Members) {
		return input.Bad(fmt.Errorf("%w; if the others are restored already, use the command that they printed instead", &PointError{
			Why: fmt.Sprintf("the newest state can still change while %s run", strings.Join(r.OthersRunning, " and ")), Fixed: FixedPoint(r.Plan)}))
	}
	return nil
}

// findMembers sets r's Members and Self.
func (c *Job) findMembers(ctx context.Context, r *Replacement) (err error) {
	ownURLs := r.ownURLs()
	if r.Members = asMembers(c.members); c.InitialCluster == "" {
		all, err := chooseMembers(r.stored, r.Site, c.Name)
		if err != nil {
			return err
		}
		r.Members = voting(all)
		for _, m := range all {
			isOwn := slices.ContainsFunc(ownURLs, m.Listens) || c.Name != "" && m.Name == c.Name
			switch isLeftOut := m.Learner || !m.Started(); {
			case isLeftOut && isOwn:
				return fmt.Errorf("%s is no voter of the stored cluster; restore the voters, and then add it with `quorate etcdctl member add`", m.Label())
			case isLeftOut:
				r.Warnings = append(r.Warnings, fmt.Sprintf("%s is left out, because it is a learner or has never started; add it again with `quorate etcdctl member add`", m.Label()))
			}
		}
	}
	local := func(url string) bool { return isLocal(ctx, url) }
	self, err := chooseSelf(r.Members, c.Name, ownURLs, local)
	if err != nil {
		return err
	}
	if listed := r.Members[self].Name; c.Name != "" && c.Name != listed {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the only member was named %s, not %s; etcd takes the name from its own --name when it starts", listed, c.Name))
		r.Members[self].Name = c.Name
	}
	r.Self = r.Members[self]
	if !slices.ContainsFunc(ownURLs, r.Self.Listens) && !slices.ContainsFunc(r.Self.PeerURLs, local) {
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s is not an address of this machine; if the member has moved, give its new peer URL with --initial-cluster", r.Self.PeerURLs[0]))
	}
	c.members, err = membersOf(r.InitialCluster())
	return err
}

// ownURLs returns the member's peer URLs as the agent has recorded them, or else as the old data has them.
func (s Site) ownURLs() []string {
	if s.PeerURL != "" {
		return []string{s.PeerURL}
	}
	own, _ := cluster.ByID(etcd.StoredMembers(s.DataDir), etcd.ReadWALMember(s.walDir()).MemberID)
	return own.PeerURLs
}

func (c *Job) replace(ctx context.Context, st *archive.Archive, r Replacement, operator Operator, to Output) (err error) {
	c.To, c.Name, c.InitialCluster, c.inPlace = r.DataDir, r.Self.Name, r.InitialCluster(), true
	c.since.old = etcd.ReadWALMember(r.walDir())
	old, _ := backup.StateOf(datadir.ToBackendFileName(r.DataDir), false) // it may be damaged or gone
	if len(r.Members) == 1 {                                              // several could not agree on it
		c.since.oldRevision = old.Revision
	}
	staged := filepath.Join(r.stagingDir(), c.Name)
	var built Result
	if c.From != "" {
		built, err = c.stageFrom(ctx, st, r.Plan, r.stagingDir(), to)
	} else {
		built, err = c.restore(ctx, st, to, func(p replay.Plan) (replay.Result, error) { return c.stage(ctx, st.Source(), p, r.stagingDir(), to) })
	}
	if err != nil {
		return fmt.Errorf("%w\netcd's data is unchanged", err)
	}
	r.Plan, r.Warnings = built.Plan, append(r.forcedWarning(), r.nodes...) // again, beside the command that starts etcd
	done := Replaced{Result: built}
	db, data := datadir.ToBackendFileName(staged), etcd.ReadWALMember(datadir.ToWALDir(staged))
	if done.Keys, err = backup.CountKeys(db); err != nil {
		return fmt.Errorf("counting the restored keys: %w", err)
	}
	if err := c.checkAuth(ctx, st, &r, db, to); err != nil {
		return err
	}
	if text := r.overQuota(db); text != "" {
		r.Warnings = append(r.Warnings, text)
	}
	first := done.Revision + int64(done.Bump)
	if done.Bump > 0 && first <= old.Revision {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the old data had reached revision %d, and the new begins at %d, so old watchers would miss events; "+
			"restart etcd's clients, or restore every member with a larger --bump", old.Revision, first))
	}
	if err := (etcd.Restored{Replaces: r.stored.charter.Nonce, ClusterID: data.ClusterID}).Write(staged); err != nil {
		return err
	}
	if err := r.prepare(staged); err != nil {
		return fmt.Errorf("%w; etcd's data is unchanged", err)
	}
	if err := cmp.Or(context.Cause(ctx), c.checkRejoin(data)); err != nil {
		return err
	}
	if r.runs() { // its manager may have started it during the restore
		return input.Bad(ErrRunning)
	}
	if err := r.Files.Apply(); err != nil {
		return fmt.Errorf("%w; etcd's data is unchanged, and --no-files restores only that", err)
	}
	x := r.planExchange(staged, time.Now())
	interrupted := r.pending().Quarantine
	if err := r.carryOut(x); err != nil {
		return err
	}
	done.Quarantine = r.kept(x.name)
	if SamePath(r.From, r.DataDir) { // the other members need a copy of what was there
		r.From = done.Quarantine.DataDir
	}
	done.Undo = c.wayBack(ctx, st, done.Quarantine.DataDir, first)
	if interrupted != "" && interrupted != x.name {
		done.UndoInterrupted = c.wayBack(ctx, st, r.kept(interrupted).DataDir, first)
	}
	if err := operator.Done(r, done); err != nil {
		return err
	}
	return os.Remove(r.pendingFile())
}

// checkAuth applies the rule of a rewind to the restored database.
func (c *Job) checkAuth(ctx context.Context, st *archive.Archive, r *Replacement, db string, to Output) error {
	target, err := backup.ReadUsers(db)
	if err != nil {
		return fmt.Errorf("reading the restored users: %w", err)
	}
	now, err := backup.ReadUsers(datadir.ToBackendFileName(r.DataDir))
	if isLost := now == nil && (err != nil || r.stored.lost.Path != ""); isLost && !c.AllowOldAuth {
		if now, err = r.lastUsers(ctx, st, target, progressTo(to.Warnings)); err != nil {
			return fmt.Errorf("reading the last stored users: %w; to restore without comparing them, add --allow-old-auth", err)
		}
		if hasLogin := r.Login != nil && r.Login.User != ""; now == nil && hasLogin {
			now = backup.Users{}
		}
	}
	old := backup.CompareAuth(now, target, r.Login)
	if !c.AllowOldAuth {
		return old.Refusal()
	}
	if text := cmp.Or(old.Weaker, old.LockedOut); text != "" {
		r.Warnings = append(r.Warnings, "in the restored data, "+text)
	}
	return nil
}

// lastUsers returns the users at the end of the plan's history, or before the damage that ends it.
func (r Replacement) lastUsers(ctx context.Context, st *archive.Archive, restored backup.Users, say replay.Progress) (backup.Users, error) {
	if r.Plan.Cut == (replay.Cut{}) {
		return restored, nil
	}
	last, err := st.Choose(ctx, archive.Target{Cut: replay.Cut{In: replay.LineOf(r.Plan.Base)}}, archive.EveryByte)
	if err != nil {
		return nil, err
	}
	into := backup.ScratchTarget(filepath.Join(r.stagingDir(), r.Self.Name+".users"))
	defer os.RemoveAll(into.DataDir)
	if _, err := replay.Build(ctx, st.Source(), last.Plan, say, into); err != nil {
		return nil, err
	}
	return backup.ReadUsers(datadir.ToBackendFileName(into.DataDir))
}

// checkRejoin refuses to take a member back to the start of a cluster in which it has voted, which only
// --token leads to. The others would count on entries that it no longer has, or give it their data again.
func (c *Job) checkRejoin(data etcd.WALMember) error {
	if len(c.members) == 1 || !c.since.hasRun(data) {
		return nil
	}
	return input.Bad(fmt.Errorf("token: %s has already run in the cluster that this token gives, so nothing was changed\n"+
		"To restore the cluster again, omit --token and --bump on the first member, and use the commands that it prints.\n"+
		"To repair only this member, use `quorate etcdctl member remove` and `quorate etcdctl member add`", c.Name))
}

// overQuota says why etcd will refuse writes on this database, or returns "".
func (s Site) overQuota(db string) string {
	quota := cmp.Or(s.Quota, storage.DefaultQuotaBytes)
	used, err := backup.SizeOf(db)
	if err != nil || quota < 0 || used < quota-quota/20 {
		return ""
	}
	return fmt.Sprintf("the restored database has %d MiB, and etcd's quota is %d MiB unless you have raised it, so etcd will soon refuse writes; "+
		"raise --quota-backend-bytes on every member before you start them, or restore an earlier point", used>>20, quota>>20)
}
