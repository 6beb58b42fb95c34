package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/hostfiles"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/input"
)

// savedFiles are the versions in the store, and the target for which one is chosen.
type savedFiles struct {
	versions []hostfiles.Version
	skipped  []error
	target   hostfiles.Target
	unread   error // why the target lacks its Plane
}

func (c *Job) loadFiles(ctx context.Context, st *archive.Archive, stored replay.Plan, r Replacement) (s savedFiles, err error) {
	if c.NoFiles {
		return s, nil
	}
	s.target = hostfiles.Target{Self: r.Self, IsAlone: len(r.Members) == 1}
	if stored.Cut != (replay.Cut{}) && !stored.AfterEnd() {
		s.target.At = stored.Reaches()
	}
	if s.versions, s.skipped, err = hostfiles.Load(ctx, st.Store, st.Keys); err != nil {
		return s, fmt.Errorf("%w; to restore without them, add --no-files", err)
	}
	return s, nil
}

func (s *savedFiles) hasControlPlane() bool {
	return slices.ContainsFunc(s.versions, func(v hostfiles.Version) bool { return v.API.Port != 0 })
}

// readState learns from a state of Kubernetes which files it needs.
func (s *savedFiles) readState(at cluster.Point, keys *keytable.Table) error {
	if len(s.versions) == 0 {
		return nil
	}
	if !s.target.At.IsZero() && !at.Time.IsZero() {
		s.target.At = at.Time
	}
	return keys.Scan(s.target.Plane.Add)
}

// plan sets r.Files, and refuses a restore that this machine's files would make useless.
func (s savedFiles) plan(r *Replacement) (err error) {
	switch {
	case s.unread != nil && s.hasControlPlane():
		return fmt.Errorf("finding the files that this state needs: %w; to restore without them, add --no-files", backup.WithTempAdvice(s.unread))
	case len(s.skipped) > 0 && len(s.versions) == 0:
		return input.Bad(fmt.Errorf("the saved files cannot be used: %w; to restore without them, add --no-files", s.skipped[0]))
	case len(s.skipped) > 0:
		r.Warnings = append(r.Warnings, fmt.Sprintf("%d of the saved versions of the files cannot be used, such as %v", len(s.skipped), s.skipped[0]))
	}
	if r.Files, err = hostfiles.Prepare(s.versions, s.target, "/"); err != nil {
		return input.Bad(fmt.Errorf("%w\nNo file is overwritten, so nothing was changed. A file that you move away is put back as it was saved. "+
			"If `kubeadm init` has made it, run `kubeadm reset`, and remove %s. To keep this machine's files, add --no-files", err, hostfiles.Stopped))
	}
	if dir := r.podDataDir(); dir != "" && !SamePath(dir, r.DataDir) {
		return input.Bad(fmt.Errorf("to: etcd's saved static pod reads %s, and would start empty; give --to %[1]s, which may be a link or a mount point", dir))
	}
	r.Warnings = append(r.Warnings, r.Files.Warnings...)
	return nil
}

// podDataDir is where the static pod that is put back keeps etcd's data, or "".
func (r Replacement) podDataDir() string {
	if r.Files.Kubeadm == nil {
		return ""
	}
	return r.Files.Kubeadm.DataDir
}

// replaceEmbedded only puts back the token, because k3s and RKE2 keep their own state beside etcd's data.
func (c *Job) replaceEmbedded(ctx context.Context, st *archive.Archive, r Replacement, operator Operator) error {
	r.Members = []cluster.Member{r.Self} // every server has the same token
	files, err := c.loadFiles(ctx, st, r.Plan, r)
	if err == nil {
		err = files.plan(&r)
	}
	if err != nil {
		return err
	}
	if len(r.Files.Missing) == 0 {
		return input.Bad(ErrEmbedded)
	}
	if err := operator.PreviewFiles(r); err != nil || c.DryRun {
		return err
	}
	if err := r.Files.Apply(); err != nil {
		return err
	}
	return fmt.Errorf("the token is back, but the data is not restored yet: %w", ErrEmbedded)
}
