package plan

import (
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// No member gets past an entry on which etcd crashes, so the epoch cannot go on. An operator
// authorizes a recovery from just before it. That takes the same permit as any other.

// SeeksFatalEntry reports that this node should find out whether one entry makes its etcd crash.
// While the cluster has quorum, the entry is not fatal to it.
func SeeksFatalEntry(o Observation) bool {
	return o.Process.Crashes >= 2 && !o.Process.Running && o.Disk.Damage == "" && holdsLog(o, o.Disk) && !o.quorumLives()
}

// KnownFatal returns the entry that an authorization would give up, if a node reports one.
func KnownFatal(o Observation) cluster.FatalEntry {
	f := cluster.FirstFatal(o.answers())
	f.Lost, f.Remedy = "", ""
	return f
}

// withRemedy adds the command for a fatal entry. Unresponsive members must be given up by name.
func withRemedy(o Observation, f cluster.FatalEntry) cluster.FatalEntry {
	if f.Epoch == o.epoch() {
		f.Lost = strings.Join(o.lastMembers().labels(func(m lastMember) bool { return !m.holds() && m.lostBy == byNobody }), ",")
	}
	f.Remedy = f.Command()
	return f
}

const codeSurvivorFatal Code = "survivor_fatal_entry"

func refuseFatal(o Observation) Decision {
	return refuse(codeSurvivorFatal, "run `", withRemedy(o, o.Process.Fatal).Remedy, "`")
}

// dropped returns the entry of that epoch's log which an operator has given up, if any.
func (o Observation) dropped(e cluster.Epoch) (cluster.FatalEntry, bool) {
	f := o.Ledger.Verdict.Value().Before
	return f, f.Index > 0 && f.Epoch == e
}

// endsAtFatal reports that an operator has given up the current epoch's members for a fatal entry.
func (o Observation) endsAtFatal() bool {
	_, is := o.dropped(o.epoch())
	return is
}

// surviveFatal begins the next epoch on the one node that the authorization names. Its log has the
// entry, and so every entry before it. The logs may still grow, so they cannot choose the node.
func surviveFatal(o Observation) Decision {
	f, _ := o.dropped(o.epoch())
	switch {
	case f.Node != o.Self.Name:
		return wait("survivor_awaited", f.Node)
	case !o.Process.Fatal.Is(f.Term, f.Index):
		return wait("fatal_entry_unconfirmed", f.Index)
	case o.Disk.Space.Short():
		return refuseForSpace(CodeNoSpaceToRecover, shortage(o.me(), o.Disk.Space.OwnLog), o.me())
	}
	c := newCharter(o, o.epoch()+1, []cluster.Founder{{Name: o.Self.Name, PeerURL: o.Self.PeerURL}}, survivorSeed(o).EndingBefore(f), f.String())
	return do(VerbRecover, "recover_before_entry", []any{f.Index}, WriteCharter{Charter: c})
}

// restoreOwnLog builds the seed from this node's log. The restore may be the first to reach a fatal entry.
func restoreOwnLog(o Observation, detail []any) Decision {
	step := SeedFromSurvivor{Charter: o.Ledger.Charter.Value()}
	step.Last = step.Charter.Seed.Rewind.Index
	if f, is := o.dropped(o.Disk.Epoch()); is && step.Last == 0 {
		step.Last = f.Index - 1
	}
	if step.Last == 0 && o.Process.Fatal.Index > 0 {
		return refuseFatal(o)
	}
	return awaitSpace(o, do(VerbRecover, "restore_from_disk", detail, step))
}
