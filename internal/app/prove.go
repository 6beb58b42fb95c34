package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/verify"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/sys/background"
	"github.com/quorate/quorate/internal/sys/child"
	"github.com/quorate/quorate/internal/sys/reserve"
)

const (
	// The agent's own subcommands for a verifyJob. They differ so that `ps` tells them apart.
	restoreTestSubcommand = "test-restore"
	rereadSubcommand      = "reread-backups"
	// proofMemory is the soft memory limit of that process, and of the etcd that it starts.
	proofMemory = "GOMEMLIMIT=256MiB"
	// worthYielding is the smallest database whose restore test yields to etcd and its clients.
	worthYielding = 64 << 20
	// manyWrites take a second to apply: whoever does that yields, however small the
	// database is.
	manyWrites = 20_000
	// proofWithin is how long a proof of a gigabyte may rest while others are busy.
	proofWithin = 3 * time.Hour
	// rereadWithin is how long the reading of a log may rest at least.
	rereadWithin = 30 * time.Second
	// proofGrace is what it gets to end its etcd.
	proofGrace = 40 * time.Second
)

// verifyJob is a restore test or, with Earlier, a read of the older snapshots and log.
type verifyJob struct {
	Stored            config.Stored
	Earlier           bool
	Scratch, Etcd     string
	Compact, Revision int64 // of the live cluster's hash
	Protect           reserve.Etcd
}

// prover runs restore tests in a child process, which yields to etcd unless there is little to do.
func prover(c config.Config) agent.Prover {
	return func(ctx context.Context, live etcd.Hash, size, writes int64) (backup.Proof, error) {
		job := verifyJob{Stored: storedOf(c), Scratch: c.DataDir, Etcd: "built-in", Compact: live.Compact, Revision: live.Revision, Protect: protectedEtcd(c)}
		if !c.BuiltIn() {
			job.Etcd = c.Etcd
		}
		var throttled time.Duration
		all, err := runJob[[]verify.Verdict](ctx, restoreTestSubcommand, job, proofGrace, func(cmd *exec.Cmd) (err error) {
			cmd.Env = append(os.Environ(), proofMemory)
			if isSmall(size) && writes < manyWrites {
				return asOthers(cmd)
			}
			throttled, err = background.Run(cmd, within(size, proofWithin))
			return err
		})
		if err != nil {
			return backup.Proof{}, fmt.Errorf("running the restore test: %w", err)
		}
		p, err := verify.Outcome(all)
		p.Took = max(0, p.Took-throttled) // what a restore would take
		return p, err
	}
}

// rereader always yields, because even a small database may have a long log.
func rereader(c config.Config) agent.Rereader {
	return func(ctx context.Context, size int64) ([]string, error) {
		job := verifyJob{Stored: storedOf(c), Earlier: true}
		all, err := runJob[[]verify.Verdict](ctx, rereadSubcommand, job, proofGrace, func(cmd *exec.Cmd) error {
			cmd.Env = append(os.Environ(), proofMemory)
			_, err := background.Run(cmd, max(rereadWithin, within(size, proofWithin)))
			return err
		})
		if err != nil {
			return nil, err
		}
		return verify.Problems(all), nil
	}
}

// verifyBackups is the child process. Damage that it has found counts, even if it fails later.
func verifyBackups(ctx context.Context, j verifyJob) ([]verify.Verdict, error) {
	reserve.Protect(j.Protect)
	st, err := archive.Open(ctx, j.Stored)
	if err != nil {
		return nil, err
	}
	defer st.Close()
	job := verify.Job{Deep: !j.Earlier, Earlier: j.Earlier, Scratch: j.Scratch, Etcd: j.Etcd, Compact: j.Compact, Revision: j.Revision}
	all, err := job.Run(ctx, st, io.Discard)
	isDamaged := len(verify.Problems(all)) > 0
	if j.Earlier || isDamaged {
		err = errors.Join(err, st.MarkDamage(ctx, verify.Damaged(all)))
	}
	if isDamaged {
		return all, nil
	}
	return all, err
}

// isSmall reports that work on a database of that size need not yield. The size comes from etcd,
// because an adopted member's file may be anywhere. It is 0 if etcd has not answered.
func isSmall(size int64) bool { return size > 0 && size < worthYielding }

// within returns how long work on a database may be throttled. A gigabyte or more gets most.
func within(size int64, most time.Duration) time.Duration {
	return time.Duration(float64(most) * min(1, float64(size)/(1<<30)))
}

// asOthers runs a process as any other, but for its end, which comes with ours.
func asOthers(cmd *exec.Cmd) error {
	p, err := child.Start(cmd)
	if err != nil {
		return err
	}
	return p.Wait()
}
