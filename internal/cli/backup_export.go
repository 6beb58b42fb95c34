package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/term"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/restore"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/sys/input"
)

// backupExport writes what a restore would bring back as one snapshot file.
type backupExport struct {
	File string `arg:"" placeholder:"FILE" help:"The snapshot file to create, or - for standard output. It is not encrypted."`
	config.Stored
	nodeFile
	At     *point `placeholder:"REVISION|TIME" help:"Export the state at this point, as for restore --at. Default: the newest stored state."`
	Etcd   string `key:"etcd" default:"built-in" placeholder:"ETCD" help:"etcd binary to replay a log written by another minor version, as for restore (default ${default})."`
	Exact  bool   `help:"Keep the state exactly as it was, as for restore. Without this, alarms and old revisions are dropped, and the revision is raised."`
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: table or json."`
}

type exported struct {
	File     string    `json:"file"`
	Revision int64     `json:"revision"`
	AsOf     time.Time `json:"as_of"`
	Keys     int64     `json:"keys"`
	Bump     uint64    `json:"bump"`
}

func (c *backupExport) Run(ctx context.Context, to streams) error {
	if c.File == "-" {
		return c.toStdout(ctx, to)
	}
	err := c.write(ctx, to, c.File)
	if errors.Is(err, backup.ErrNoRoom) {
		return fmt.Errorf("%w; export to a file on a disk with more free space", err)
	}
	return withSudoAdvice(err)
}

// toStdout exports through the temporary directory, because a database is restored in a file.
func (c *backupExport) toStdout(ctx context.Context, to streams) error {
	if f, ok := to.out.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return input.Bad(errors.New("file: - would write a binary snapshot to the terminal; redirect it, or name a file"))
	}
	dir, err := os.MkdirTemp("", "quorate-export-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	c.File = filepath.Join(dir, "snapshot.db")
	if err := c.write(ctx, streams{to.err, to.err}, "-"); err != nil {
		return backup.WithTempAdvice(err)
	}
	f, err := os.Open(c.File)
	if err != nil {
		return err
	}
	defer f.Close()
	_ = os.RemoveAll(dir) // now: a closed pipe ends this process by a signal
	_, err = io.Copy(to.out, f)
	return err
}

// write creates c.File, and reports it under name.
func (c *backupExport) write(ctx context.Context, to streams, name string) error {
	if _, err := os.Lstat(c.File); err == nil {
		return input.Bad(fmt.Errorf("file: %s exists and is not overwritten", c.File))
	}
	work, err := os.MkdirTemp(filepath.Dir(c.File), ".quorate-export-")
	if err != nil {
		return input.Bad(fmt.Errorf("file: cannot write to %s: %w", filepath.Dir(c.File), errors.Unwrap(err)))
	}
	defer os.RemoveAll(work)
	job := restore.Job{Stored: c.Stored, To: work, At: (*string)(c.At), Etcd: c.Etcd, Bump: restore.DefaultBump, Exact: c.Exact, InitialCluster: "default=http://localhost:2380"}
	err = job.Run(ctx, restore.Output{Warnings: to.err, Built: func(r restore.Result) error {
		if err := backup.Export(work, c.File); err != nil {
			return fmt.Errorf("writing %s: %w", c.File, err)
		}
		done := exported{name, r.Revision, r.Plan.Reaches().UTC(), r.Keys, r.Bump}
		if c.Output == "json" {
			return writeJSON(to.out, done)
		}
		fmt.Fprintf(to.out, "exported revision %d, as of %s, to %s\nit holds %s\n", done.Revision, done.AsOf.Format(time.RFC3339), done.File, counted(done.Keys, "key"))
		printBump(to.out, r)
		return nil
	}})
	return withOtherClusters(ctx, c.Place, err)
}
