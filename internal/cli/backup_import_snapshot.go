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
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/sys/input"
)

// importSnapshot stores a snapshot file for a cluster that does not exist yet.
func (c *backupImport) importSnapshot(ctx context.Context, file *os.File, to streams) error {
	if c.Store == "" && c.DryRun {
		contents, err := c.checkSnapshot(ctx, file, to)
		if err != nil {
			return err
		}
		return c.printImport(to, c.preview(contents))
	}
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
	if st.Store.IsShared() && !c.Sealer().Encrypts() && !c.Insecure {
		return input.Bad(config.NoKeys(config.ReadBackups))
	}
	contents, err := c.checkSnapshot(ctx, file, to)
	if err != nil {
		return err
	}
	if c.DryRun {
		return c.printImport(to, c.preview(contents))
	}
	b, err := withProgress(to.err, "uploading", func() (cluster.Backup, error) {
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
	return c.printImport(to, b)
}

func (c *backupImport) checkSnapshot(ctx context.Context, file *os.File, to streams) (backup.Contents, error) {
	contents, err := withProgress(to.err, "checking "+c.File, func() (backup.Contents, error) {
		if c.SkipHashCheck { // file is a copy
			if err := backup.Rehash(ctx, file); err != nil {
				return backup.Contents{}, err
			}
		}
		return backup.CheckFile(file)
	})
	if err != nil {
		return contents, input.Bad(fmt.Errorf("file: %s: %w", c.File, err))
	}
	if c.SkipHashCheck {
		fmt.Fprintln(to.err, "warning: the pages are sound, but without a hash a changed value goes unnoticed; a member's database also lacks the writes that were only in its WAL")
	}
	return contents, nil
}

// preview describes the backup that an import would make.
func (c *backupImport) preview(contents backup.Contents) cluster.Backup {
	return cluster.Backup{Cluster: c.Cluster, Revision: contents.Revision, Keys: contents.Keys, Etcd: contents.Version}
}

func (c *backupImport) printImport(to streams, b cluster.Backup) error {
	if c.Output == "json" {
		return writeJSON(to.out, b)
	}
	verb, next := "imported", "new machines of cluster "+b.Cluster+" bootstrap from them"
	if c.DryRun {
		verb = "would import"
	}
	if c.Store == "" {
		next = "add --store to check the store too"
	}
	_, err := fmt.Fprintf(to.out, "%s %d keys at revision %d (etcd %s); %s\n", verb, b.Keys, b.Revision, orDash(b.Etcd), next)
	return err
}
