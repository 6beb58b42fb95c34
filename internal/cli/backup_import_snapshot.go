package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/input"
)

// importSnapshot stores a snapshot file for a cluster that does not exist yet.
func (c *backupImport) importSnapshot(ctx context.Context, file *os.File, to streams) error {
	if c.Store == "" {
		return input.Bad(fmt.Errorf("store: not given: %s is an etcd snapshot, which goes into the store of a new cluster", c.File))
	}
	st, err := archive.Open(ctx, c.Stored)
	if err != nil {
		return err
	}
	defer st.Close()
	if err := st.Unused(ctx, ""); err != nil {
		return err
	}
	contents, err := withProgress(to.err, "checking "+c.File, func() (backup.Contents, error) {
		if c.SkipHashCheck { // file is a copy
			if err := backup.Rehash(ctx, file); err != nil {
				return backup.Contents{}, err
			}
		}
		return backup.CheckFile(file)
	})
	if err != nil {
		return input.Bad(fmt.Errorf("file: %s: %w", c.File, err))
	}
	if c.SkipHashCheck {
		fmt.Fprintln(to.err, "warning: the pages are sound, but without a hash a changed value goes unnoticed; a member's database also lacks the writes that were only in its WAL")
	}
	b, verb := cluster.Backup{Cluster: st.Cluster, Revision: contents.Revision, Keys: contents.Keys, Etcd: contents.Version}, "would import"
	if !c.DryRun {
		b, err = withProgress(to.err, "uploading", func() (cluster.Backup, error) {
			return backup.Import(ctx, st.Sealed, file, contents, backup.Meta{Cluster: st.Cluster, By: operator(), Now: time.Now()})
		})
		if err != nil {
			return err
		}
		if err := st.Unused(ctx, b.Key); errors.Is(err, archive.ErrInUse) { // agents bootstrapped during the upload
			return errors.Join(err, backup.Prune(ctx, st.Sealed, []cluster.Backup{b}))
		} else if err != nil {
			return err
		}
		verb = "imported"
	}
	if c.Output == "json" {
		return writeJSON(to.out, b)
	}
	fmt.Fprintf(to.out, "%s %d keys at revision %d (etcd %s); new machines of cluster %s bootstrap from them\n", verb, b.Keys, b.Revision, orDash(b.Etcd), st.Cluster)
	return nil
}
