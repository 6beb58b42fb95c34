package restore

import (
	"context"
	"crypto/sha256"
	"fmt"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
)

// This file chooses the token and the first revision of a restored cluster. The members of one restore
// must get the same, each by itself. A later restore of that state must get another token, or a member
// that misses it would undo it on all. It must also get a higher revision, or old watchers would miss events.

// identity is what the members of one restore share.
type identity struct {
	token string
	bump  uint64
	// isRepeat says that it depends on more than the restored state.
	isRepeat bool
}

// since is what has happened to the cluster since the restored state. The zero value is nothing.
type since struct {
	stored    storedCluster
	snapshots []cluster.Backup
	// old is whose data this machine has. oldRevision is that data's, if this is the only member.
	old         etcd.WALMember
	oldRevision int64
}

// readSince reads what the store knows. The caller has set the rest.
func (c *Job) readSince(ctx context.Context, st *archive.Archive, p replay.Plan) (err error) {
	if c.since.stored, err = readCluster(ctx, st, p); err == nil {
		c.since.snapshots, _, err = backup.List(ctx, st.Sealed)
	}
	if isGiven := c.Token != nil && c.ExactBump; err != nil && !isGiven {
		return fmt.Errorf("looking for earlier restores: %w; to restore without that, give every member the same --token and --bump", err)
	}
	return nil
}

// identityOf returns the identity for a database of the plan's history.
func (c *Job) identityOf(p replay.Plan, state backup.State) identity {
	newest := max(c.since.stored.charter.Epoch, p.Base.Epoch)
	after := func(epoch cluster.Epoch, again bool) identity {
		id := identity{bump: c.bumpAfter(epoch, state.Revision)}
		id.token = tokenFrom(p.Base.ClusterID, replay.LineOf(p.Base), state.Digest+c.lastWrite, id.bump, epoch-p.Base.Epoch, again)
		id.isRepeat = epoch > p.Base.Epoch || again || id.bump != c.Bump
		if c.Token != nil {
			id.token = *c.Token
		}
		return id
	}
	if newest > p.Base.Epoch && c.Name != "" { // the others may have been restored and started first
		for _, theirs := range []identity{after(newest-1, false), after(newest-1, true)} {
			if ids := c.idsOf(theirs); ids.ClusterID == c.since.stored.charter.Seed.ClusterID && !c.since.hasRun(ids) {
				theirs.isRepeat = true // the others have run, so they would choose another
				return theirs
			}
		}
	}
	isUnrecordedRepeat := c.since.hasRun(c.idsOf(after(newest, false))) // no agent has seen that cluster
	return after(newest, isUnrecordedRepeat)
}

// bumpAfter raises Bump by whole multiples, until it also covers the revisions that were reached up to that epoch.
// It rounds to the nearest, so that machines which read the store at different times agree.
func (c *Job) bumpAfter(epoch cluster.Epoch, restored int64) uint64 {
	reached := max(restored, c.since.oldRevision)
	for _, b := range c.since.snapshots {
		if b.Epoch <= epoch {
			reached = max(reached, b.Revision)
		}
	}
	if c.ExactBump || c.Bump == 0 {
		return c.Bump
	}
	return covering(c.Bump, reached-restored)
}

// covering returns step, plus the multiple of it that is nearest to revisions.
func covering(step uint64, revisions int64) uint64 {
	return step * (1 + (uint64(revisions)+step/2)/step)
}

// idsOf returns the IDs that etcd gives this member and its cluster. They are zero if several members are built.
func (c *Job) idsOf(id identity) (ids etcd.WALMember) {
	all, err := membership.NewClusterFromURLsMap(zap.NewNop(), id.token, c.members)
	if err != nil || c.Name == "" { // etcd reports the error when the directory is built
		return ids
	}
	return etcd.WALMember{ClusterID: cluster.ClusterID(all.ID()), MemberID: cluster.MemberID(all.MemberByName(c.Name).ID)}
}

// restoredTerm is that of restored data on which etcd has not run. No leader has it.
const restoredTerm = 1

// hasRun reports that this machine's member has taken part in a cluster under those IDs.
func (s since) hasRun(ids etcd.WALMember) bool {
	listed, _ := cluster.ByID(s.stored.list.Members, ids.MemberID)
	return s.old.ClusterID == ids.ClusterID && s.old.Term > restoredTerm || len(listed.ClientURLs) > 0
}

func tokenFrom(facts ...any) string {
	sum := sha256.Sum256(fmt.Append(nil, facts...))
	return fmt.Sprintf("restored-%x", sum[:8])
}
