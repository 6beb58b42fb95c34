package recovery

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/plan"
)

// searchAgain is the pause after a search of the local data that found no fatal entry.
const searchAgain = time.Minute

// crashes is what is known about a fatal entry in this node's own data.
type crashes struct {
	kick chan struct{}

	mu        sync.Mutex // guards what follows
	member    cluster.MemberID
	found     cluster.FatalEntry
	notBefore time.Time
	argv      []string // of the etcd that crashes
}

func (c *crashes) note(member cluster.MemberID, f cluster.FatalEntry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.member, c.found, c.notBefore = member, f, time.Now().Add(searchAgain)
}

// ObserveFatal returns the fatal entry that keeps this node from serving, if one is known. It starts
// a search if etcd keeps crashing. It needs the disk, the process, the ledger and the reports.
func (rc *Recovery) ObserveFatal(ctx context.Context, o plan.Observation) cluster.FatalEntry {
	if f := rc.seedFails; f.Epoch == o.Ledger.Charter.Value().Epoch && f.Fatal.Index > 0 && o.Disk.State == cluster.DiskEmpty && !plan.Led(o) {
		return f.Fatal
	}
	c := &rc.crashes
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.member != o.Disk.MemberID || c.found.Epoch != o.Disk.Epoch() || o.Etcd.Value().Applied >= c.found.Index {
		c.found = cluster.FatalEntry{}
	}
	if o.Etcd.Value().HasQuorum() { // the next crash is a new one
		c.notBefore = time.Time{}
	}
	if c.found.Index == 0 && !rc.ReadOnly && !o.Now.Before(c.notBefore) && plan.SeeksFatalEntry(o) {
		if e, err := rc.EtcdFor(ctx, plan.ChooseEtcd(o, plan.StartEtcd{State: "resume"})); err == nil {
			c.argv = e.Command()
			node.Signal(c.kick)
		}
	}
	return c.found
}

// Run makes the searches that ObserveFatal asks for, until ctx ends.
func (rc *Recovery) Run(ctx context.Context) {
	for c := &rc.crashes; ; {
		select {
		case <-ctx.Done():
			return
		case <-c.kick:
		}
		c.mu.Lock()
		argv, due := c.argv, !time.Now().Before(c.notBefore)
		c.mu.Unlock()
		if !due {
			continue
		}
		d := rc.Latest().Observation.Disk
		if f, err := rc.searchCopy(ctx, d.Epoch(), argv); !errors.Is(err, errRestarted) {
			rc.noteFatal(d.MemberID, f, err)
		}
	}
}

func (rc *Recovery) noteFatal(member cluster.MemberID, f cluster.FatalEntry, err error) {
	rc.WarnOnce("could not check whether one entry makes etcd crash", err)
	if rc.crashes.note(member, f); f.Index > 0 {
		rc.Log.Error(f.String() + "; `quorate status` gives the command that continues from before it")
		rc.Wake()
	}
}

var errRestarted = errors.New("etcd restarted while its data was copied")

// searchCopy works on a copy, because etcd is started again meanwhile.
func (rc *Recovery) searchCopy(ctx context.Context, epoch cluster.Epoch, argv []string) (f cluster.FatalEntry, err error) {
	dir := rc.Etcd.DataDir
	files := etcd.Signature(dir)
	if applied, _, err := etcd.Position(dir); err != nil {
		return f, errRestarted // or the database is damaged, which the supervisor reports
	} else if applied >= rc.Latest().Observation.Disk.Index {
		return f, nil
	}
	err = rc.inScratch(func(work string, _ backup.Target) error {
		copied := filepath.Join(work, "copy")
		err := backup.CopyMember(copied, dir)
		if etcd.Signature(dir) != files {
			return errRestarted
		}
		if err == nil {
			f, err = rc.fatalInData(ctx, copied, epoch, argv)
		}
		return err
	})
	return f, err
}
