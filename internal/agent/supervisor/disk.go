package supervisor

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/raftlog"
	"github.com/quorate/quorate/internal/plan"
)

// diagnosis is damage that etcd's exit has revealed. It stands while the data files stay as they
// are, and ends with the agent, so that etcd is tried again after a repair.
type diagnosis struct {
	files     string // etcd.Signature
	damage    string
	lastWrite uint64
}

// noteExit logs why etcd exited, and checks its data after the second exit in a row. An exit
// by a signal, such as the OOM killer's, says nothing about the data.
func (sv *Supervisor) noteExit(ctx context.Context, p node.Process) {
	line, log := p.LastError(sv.DataDir)
	line = cmp.Or(line, unloggedCause(sv.DataDir, sv.Etcd.DataDir))
	sv.Log.Warn("etcd exited", "pid", p.PID(), "exit", p.Exit(), "after", time.Since(sv.launch.at).Round(time.Millisecond), "last_error", line, "log", log)
	sv.launch.lastExit = fmt.Sprintf("%s: %s (log: %s)%s", p.Exit(), line, log, memoryHint(p.Exit(), line))
	if sv.launch.crashes < 2 || !p.ExitedWithStatus() {
		return
	}
	dir := sv.Etcd.DataDir
	sv.disks.Rewind()
	found := diagnosis{files: etcd.Signature(dir), damage: sv.diagnosis.damage}
	if found.files != sv.diagnosis.files {
		found.damage = etcd.CheckDatabase(dir)
	}
	if etcd.BlamesData(line) && !sv.triesNews() { // a new version is rolled back first
		found.damage = cmp.Or(found.damage, line)
	}
	if found.damage != "" {
		if d := sv.disks.Read(); d.State == cluster.DiskData && sv.disks.EndsCleanly() {
			found.lastWrite = raftlog.LastWrite(ctx, sv.WALDir(), raftlog.Applied{Index: d.Index, Term: d.Term})
		}
	}
	sv.diagnosis = found
}

// examineDisk adds what is wrong with the data of a stopped etcd.
func (sv *Supervisor) examineDisk(ctx context.Context, peerURL string, f *Facts) {
	d := &f.Disk
	if d.State == cluster.DiskData {
		d.Commit = min(sv.disks.Commit(), d.Index)
	}
	if f.Process.Running || d.Stamp == nil || d.State == cluster.DiskEmpty {
		return
	}
	sv.disks.Examine(d)
	if found := sv.diagnosis; d.Damage == "" && found.damage != "" && found.files == etcd.Signature(sv.Etcd.DataDir) {
		d.Damage, d.LastWrite = found.damage, found.lastWrite
	}
	if len(d.PeerURLs) > 0 && !(cluster.Member{PeerURLs: d.PeerURLs}).Listens(peerURL) {
		f.Process.Twin = sv.twinAt(ctx, d.PeerURLs[0], d.ClusterID)
	}
}

// twinAt returns the peer URL if an etcd of that cluster answers there, else "".
func (sv *Supervisor) twinAt(ctx context.Context, peerURL string, id cluster.ClusterID) string {
	ctx, cancel := context.WithTimeout(ctx, node.EtcdLook)
	defer cancel()
	if there, err := sv.AtPeer(ctx, peerURL); err != nil || there.ClusterID != id {
		return ""
	}
	return peerURL
}

// Quarantine moves the data out of etcd's directory. Exits that its damage or a fatal entry caused no longer count.
func (sv *Supervisor) Quarantine(s plan.SetDataAside) error {
	to, err := etcd.SetAside(sv.DataDir, sv.Etcd.DataDir, s.Label, s.At)
	if err == nil && s.Damage != "" {
		sv.Log.Warn("quarantined the damaged data; delete it when you no longer need it", "path", to, "damage", s.Damage)
	}
	if err == nil && (s.Damage != "" || s.Fatal) {
		sv.launch.crashes, sv.launch.blamed, sv.launch.notBefore = 0, 0, time.Time{}
	}
	if err == nil && s.Fatal {
		sv.launch.lastExit = ""
	}
	return err
}
