package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/backup/restore"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/sys/input"
)

// restoreCmd makes data directories out of the store, for an etcd that is run
// by hand. A cluster of agents restores itself: see recover.
type restoreCmd struct {
	config.Stored
	nodeFile
	InPlace        bool    `help:"Replace the data of this machine's stopped etcd, which someone else runs. Its directories, owner, name and members come from the agent's record and the store. The old data is quarantined."`
	To             string  `aliases:"etcd-data-dir" placeholder:"DIR" help:"Data directory to create; it must be missing or empty. With several members and no --name, each gets DIR/NAME. With --in-place, or if the agent found etcd there: the data directory to replace."`
	WALDir         string  `name:"wal-dir" placeholder:"DIR" help:"With --in-place: etcd's separate WAL directory, if no agent has recorded it."`
	At             *point  `placeholder:"REVISION|TIME|index=N" help:"Restore up to a revision, a time (2026-01-31T12:00:00Z, or 10m ago), a Raft index, or the name given to backup create --keep. history=EPOCH/N selects the end of an abandoned history or an earlier epoch, and history=EPOCH/N@REVISION a point in it. Default: latest, which is everything stored."`
	From           string  `placeholder:"DIR" help:"With --in-place: restore the data in this directory, quarantined or etcd's own, instead of a backup, with every write in its WAL. A restore in place prints this as the way back."`
	Name           string  `placeholder:"NAME" help:"Create only this member's data directory."`
	InitialCluster string  `default:"default=http://localhost:2380" placeholder:"NAME=URL,…" help:"All members of the new cluster and their peer URLs, as for etcd (default ${default}; with --in-place, the recorded members)."`
	Token          *string `placeholder:"TEXT" help:"The new cluster's token. Default: derived from the restored state, so that separately restored members agree."`
	Bump           uint64  `default:"1000000000" placeholder:"N" help:"Raise the revision by N and mark earlier ones compacted, so that old watchers get an error instead of missing events; 0 keeps the revision (default ${default}, or a multiple of it that also covers earlier restores)."`
	Exact          bool    `help:"Keep the state exactly as it was, with its alarms, its revision and all older ones. etcd may then refuse writes, and old watchers miss events."`
	AllowOldAuth   bool    `help:"Restore in place even if that turns authentication off, brings back an old password, a revoked permission or a deleted user, or locks the agent out."`
	KeepWrites     bool    `help:"With --in-place and --at or --from: refuse if this member has writes that the store, or that directory, lacks. A restore of the newest state prints this for the other members."`
	Files          bool    `default:"true" negatable:"" help:"With --in-place: also put back the saved files that this machine lacks, such as kubeadm's PKI. None is overwritten (default ${default})."`
	Etcd           string  `key:"etcd" default:"built-in" placeholder:"ETCD" help:"etcd binary or directory of versions, as for quorate run, to replay a log written by another minor version (default ${default})."`
	DryRun         bool    `help:"Only show what would be restored, how long it would take and what would be lost. Checks the log if it is small. Reads the whole snapshot only for Kubernetes, to warn of unfinished deletions and later nodes."`
	Verify         bool    `help:"With --dry-run: read every byte of the snapshot and the log, as a restore does."`
	Yes            bool    `short:"y" help:"Do not ask before replacing etcd's data."`
	Output         string  `short:"o" enum:"table,json" default:"table" help:"Output format: table or json."`
}

func (c *restoreCmd) job() *restore.Job {
	return &restore.Job{Stored: c.Stored, To: c.To, From: c.From, Name: c.Name, InitialCluster: c.InitialCluster, Etcd: c.Etcd, At: (*string)(c.At), Token: c.Token, Bump: c.Bump, DryRun: c.DryRun, Verify: c.Verify,
		Exact: c.Exact, AllowOldAuth: c.AllowOldAuth, NoFiles: !c.Files, KeepWrites: c.KeepWrites}
}

func (c *restoreCmd) Run(ctx context.Context, k *kong.Context, to streams) error {
	site, inPlace, err := c.site(k)
	if err != nil {
		return input.Bad(err)
	}
	job := c.job()
	job.ExactBump = isGiven(k, "bump")
	if job.AtDiffers = atDiffers(k, inPlace); inPlace {
		return withSudoAdvice(c.runInPlace(ctx, k, job, site, to))
	}
	err = job.Run(ctx, restore.Output{Warnings: to.err,
		Planned: func(dry restore.Rehearsal) error {
			return printRestorePlan(to.out, c.Output, dry, time.Now())
		},
		Built: func(r restore.Result) error {
			defer c.tellOwner(to.err)
			defer c.warnOfOneMember(to.err, r.Voters)
			return c.printRestored(to.out, r)
		}})
	return withSudoAdvice(withOtherClusters(ctx, c.Place, err))
}

// withSudoAdvice adds nothing to a cause that root would meet too.
func withSudoAdvice(err error) error {
	if errors.Is(err, syscall.EACCES) && os.Geteuid() != 0 {
		return fmt.Errorf("%w; run this with sudo, or as the owner of that path", err)
	}
	return err
}

// warnOfOneMember keeps an owner from starting a separate cluster on each machine.
func (c *restoreCmd) warnOfOneMember(to io.Writer, voters []cluster.Member) {
	if len(voters) < 2 || strings.Contains(c.InitialCluster, ",") {
		return
	}
	fmt.Fprintf(to, "WARNING: this directory is a cluster of one member, but the backup is of %d. Do not start one such directory on each machine: they would be separate clusters.\n"+
		"To restore them all, use --in-place on each, or give each its --name, the same --at, and --initial-cluster %s\n", len(voters), restore.InitialCluster(voters))
}

// tellOwner says what to do where that owner is root.
func (c *restoreCmd) tellOwner(to io.Writer) {
	if owner, exists := locate.OwnerOf(c.To); exists && owner.UID == 0 && os.Geteuid() == 0 {
		fmt.Fprintf(to, "the directory belongs to root; if etcd runs as another user, run chown -R USER: %s\n", filepath.Clean(c.To))
	}
}

func (c *restoreCmd) printRestored(out io.Writer, r restore.Result) error {
	if c.Output == "json" {
		return writeJSON(out, r)
	}
	source := cmp.Or(c.From, fmt.Sprintf("snapshot %s and %s of the log", r.Plan.Base.Key, entries(uint64(r.Entries))))
	fmt.Fprintf(out, "restored revision %d (index %d), as of %s, in %s: %s\n",
		r.Revision, r.Index, r.AsOf.UTC().Format(time.RFC3339Nano), r.Took.Round(10*time.Millisecond), source)
	fmt.Fprintf(out, "it holds %s\n", counted(r.Keys, "key"))
	if r.Checked > 0 {
		fmt.Fprintf(out, "at revision %d the key hash matches the live cluster's\n", r.Checked)
	}
	printBump(out, r)
	for _, dir := range r.Dirs {
		fmt.Fprintf(out, "data directory: %s\n", dir)
	}
	return nil
}

func printBump(out io.Writer, r restore.Result) {
	if r.Bump > 0 {
		fmt.Fprintf(out, "the new cluster begins at revision %d; older ones are compacted\n", r.Revision+int64(r.Bump))
	}
}
