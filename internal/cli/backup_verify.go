package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/verify"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/sys/input"
)

// backupVerify reads backups whole.
type backupVerify struct {
	config.Stored
	nodeFile
	Keys    []string `arg:"" optional:"" name:"key" help:"Keys of the backups to check, from backup list. Default: the newest trusted one."`
	All     bool     `help:"Check every backup and all of the stored log."`
	Deep    bool     `help:"Also restore each into --scratch, start an etcd on it and print its key hash (as etcdctl endpoint hashkv does)."`
	Scratch string   `placeholder:"DIR" help:"With --deep: working directory. Its subdirectory quorate-proof is deleted before and after. Default: the system's temporary directory."`
	Etcd    string   `key:"etcd" default:"built-in" placeholder:"ETCD" help:"With --deep: the etcd binary or directory of versions to use, as for quorate run (default ${default})."`
	Earlier bool     `hidden:"" help:"What only a restore to an earlier moment needs: a sample of the log, and one of the older backups, a random one."`
	Output  string   `short:"o" enum:"table,json" default:"table" help:"Output format: table or json."`
}

// problems is everything that is wrong with the input.
func (c *backupVerify) problems() (all []error) {
	if c.All && len(c.Keys) > 0 {
		all = append(all, errors.New("all: cannot be combined with keys"))
	} else {
		for _, key := range slices.DeleteFunc(slices.Clone(c.Keys), backup.IsKey) {
			all = append(all, fmt.Errorf("key: %q is not a backup key: want backups/….json, from `quorate backup list`", key))
		}
	}
	if !c.Deep {
		return all
	}
	switch info, err := os.Stat(cmp.Or(c.Scratch, os.TempDir())); {
	case err != nil:
		all = append(all, fmt.Errorf("scratch: %w: want a directory that exists", err))
	case !info.IsDir():
		all = append(all, fmt.Errorf("scratch: %s is not a directory", c.Scratch))
	}
	return all
}

func (c *backupVerify) Run(ctx context.Context, to streams) error {
	if all := c.problems(); len(all) > 0 {
		return input.Bad(errors.Join(append(all, c.Stored.Validate()...)...))
	}
	st, err := archive.Open(ctx, c.Stored)
	if err != nil {
		return err
	}
	defer st.Close()
	job := verify.Job{Keys: c.Keys, All: c.All, Deep: c.Deep, Earlier: c.Earlier, Scratch: c.Scratch, Etcd: c.Etcd}
	all, err := whileLong(to.err, job.Doing, func() ([]verify.Verdict, error) { return job.Run(ctx, st, to.err) })
	if err == nil && len(all) == 0 && !c.Earlier {
		fmt.Fprint(to.err, otherClusters(ctx, c.Place))
	}
	if c.Output == "json" {
		err = errors.Join(err, writeJSON(to.out, all))
	} else {
		printVerdicts(to.out, all)
	}
	if err != nil {
		return err
	}
	return c.exit(all)
}

// untried is the exit code where nothing is bad, and something had no room to be restored.
const untried = 3

// exit says what was found by the exit code.
func (c *backupVerify) exit(all []verify.Verdict) error {
	switch {
	case len(all) == 0 && !c.Earlier, slices.ContainsFunc(all, func(v verify.Verdict) bool { return !v.Good && !v.NoRoom }):
		return exitWith(1)
	case slices.ContainsFunc(all, func(v verify.Verdict) bool { return v.NoRoom }):
		return exitWith(untried)
	}
	return nil
}

func printVerdicts(out io.Writer, all []verify.Verdict) {
	for _, v := range all {
		switch {
		case v.NoRoom:
			fmt.Fprintf(out, "not tried  %s: %s: choose another directory with --scratch\n", v.Key, v.Problem)
		case !v.Good:
			fmt.Fprintf(out, "BAD   %s: %s\n", v.Key, v.Problem)
		default:
			fmt.Fprintf(out, "good  %s: epoch %d, up to %s, %s%s\n", v.Key, v.Epoch, reachOf(v), size(v.Size), sealing(v))
			if p := v.Proof; p != nil {
				fmt.Fprintf(out, "      restored in %s: its keys up to revision %d have the hash %d (%s)\n", p.Took.Round(time.Millisecond), p.Revision, p.Hash, compaction(p.Compact))
			}
		}
	}
}

// reachOf is how far it goes. What a manifest and a segment say of the revision is a
// lower bound; a chain's index is exact, and so is what was restored.
func reachOf(v verify.Verdict) string {
	switch {
	case v.Proof != nil:
		return fmt.Sprintf("revision %d", v.Revision)
	case v.Index > 0:
		return fmt.Sprintf("index %d, revision %d or more", v.Index, v.Revision)
	}
	return fmt.Sprintf("revision %d or more", v.Revision)
}

func compaction(revision int64) string {
	if revision <= 0 {
		return "never compacted"
	}
	return fmt.Sprintf("compacted at %d", revision)
}

func sealing(v verify.Verdict) string {
	switch {
	case v.Signed && v.Sealed:
		return ", encrypted and signed"
	case v.Signed:
		return ", signed"
	case v.Sealed:
		return ", encrypted"
	}
	return ""
}
