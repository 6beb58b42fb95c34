package app

import (
	"context"
	"fmt"
	"log/slog"
	"os/exec"
	"runtime/debug"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/child"
	"github.com/quorate/quorate/internal/sys/local"
	"github.com/quorate/quorate/internal/sys/reserve"
)

const (
	// TakeSubcommand is how the agent starts the process that takes a backup. It
	// is nothing for people, who have `quorate backup create`.
	TakeSubcommand = "take-backup"
	// takeMemory is what Go is to hold of it, in bytes; the rest of the 64 MiB are
	// pages of the program file.
	takeMemory = 24 << 20
	// takeGrace is what it gets to take away what it has begun to upload.
	takeGrace = 20 * time.Second
)

// TakeJob is what that process reads, on its standard input, which others cannot
// read: there are secrets in it. When the input ends, so does the work: the agent
// has gone.
type TakeJob struct {
	Stored   config.Stored  `json:"Stored"`
	Endpoint string         `json:"Endpoint"`
	Here     local.Host     `json:"Here"`
	TLS      etcd.TLSFiles  `json:"TLS"`
	User     config.Process `json:"User"` // etcd's user, and nothing else of it
	DB       string         `json:"DB"`   // the member's database file
	Meta     backup.Meta    `json:"Meta"`
	ToCopy   bool           `json:"ToCopy"`  // Stored is a second store, which needs no conditional writes
	Scratch  string         `json:"Scratch"` // where the snapshot waits for its upload
	Protect  reserve.Etcd   `json:"Protect"`
}

// Taken is what it prints.
type Taken struct {
	Backup   cluster.Backup `json:"Backup"`
	Resident int64          `json:"Resident"`           // bytes, at most; 0: unknown
	Streamed string         `json:"Streamed,omitempty"` // why no local file could hold the snapshot
}

// taker takes backups in a child process. It is not throttled, because etcd's read transaction
// would stay open for longer.
func taker(c config.Config, toCopy bool, files etcd.TLSFiles, log *slog.Logger) agent.Taker {
	if toCopy {
		c.Store = c.BackupCopy
	}
	if strings.HasPrefix(c.Store, "mem:") {
		return nil // another process would have a store of its own
	}
	return func(ctx context.Context, endpoint string, meta backup.Meta) (cluster.Backup, error) {
		job := TakeJob{Stored: storedOf(c), Endpoint: endpoint, Here: etcdConfig(c).Local(), TLS: files, DB: datadir.ToBackendFileName(c.EtcdDataDir), Meta: meta, ToCopy: toCopy,
			Scratch: c.DataDir, Protect: protectedEtcd(c), User: config.Process{EtcdUser: c.EtcdUser, EtcdPasswordFile: c.EtcdPasswordFile}}
		done, err := runJob[Taken](ctx, TakeSubcommand, job, takeGrace, func(cmd *exec.Cmd) error {
			if err := cmd.Start(); err != nil {
				return err
			}
			child.Expendable(cmd.Process.Pid)
			return cmd.Wait()
		})
		if err != nil {
			return cluster.Backup{}, fmt.Errorf("taking a backup: %w", err)
		}
		if done.Streamed != "" {
			log.Warn("the snapshot was streamed, so etcd's read transaction stayed open during the upload", "reason", done.Streamed)
		}
		log.Debug("the backup process exited", "resident_bytes", done.Resident)
		return done.Backup, nil
	}
}

// takeBackup is that process.
func takeBackup(ctx context.Context, job TakeJob) (Taken, error) {
	debug.SetGCPercent(50)
	debug.SetMemoryLimit(takeMemory)
	dropProgramPages() // what the start has touched
	go trim(ctx)
	reserve.Protect(job.Protect)
	st, err := archive.Open(ctx, job.Stored)
	if err != nil {
		return Taken{}, err
	}
	defer st.Close()
	if job.ToCopy {
		st.Sealed = backup.Sealed(store.Lenient{Store: st.Store}, job.Stored.Sealer())
	}
	c := etcd.Dial(job.Endpoint, job.TLS, etcdUser(job.User), etcd.From(job.Here))
	defer c.Close()
	streamed := ""
	live := backup.Live{Dir: job.Scratch, Probe: c.ReadLocally, Streams: func(why error) { streamed = why.Error() }}
	b, err := live.Take(ctx, backup.Beside(c, job.DB), st.Sealed, job.Meta)
	return Taken{b, mostResident(), streamed}, err
}

// mostResident is what this process has held at most, in bytes; 0 where the
// kernel does not tell.
func mostResident() int64 {
	self, err := procfs.Self()
	if err != nil {
		return 0
	}
	status, _ := self.NewStatus()
	return int64(status.VmHWM)
}
