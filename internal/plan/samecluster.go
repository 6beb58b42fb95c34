package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// This file decides, with --backup-only, whether the stored backups are those of the local etcd.
// A cluster ID cannot tell, because etcd derives it from the members' addresses.

// Continuity is how etcd's Raft log compares with the end of the newest stored history.
type Continuity int

// The results of that comparison.
const (
	LogUncompared Continuity = iota // the WAL cannot be read, or no longer has those entries
	LogContinues
	LogDiffers
	NothingStored
)

// Resemblance is what links the local etcd to the stored backups.
type Resemblance struct {
	Log Continuity
	// Familiar says that this node has made some of those backups, or their bootstrap record.
	Familiar bool
	// Restored says that etcd's data comes from a snapshot.
	Restored bool
	// Overtaken says that the difference arose while etcd kept its data, so another etcd has caused it.
	Overtaken bool
}

// Admission is whether the agent may add to the stored backups. The zero value says yes.
type Admission struct {
	// Silence is how long a claim must first stay unanswered. A cluster that still uses the store vetoes it.
	Silence time.Duration
	WhyNot  string
}

// AdmitToStore judges an etcd that has the cluster ID of the ledger's epoch.
func AdmitToStore(o Observation, r Resemblance) Admission {
	c, ask := o.Ledger.Charter.Value(), Admission{Silence: r.Silence(o.Settings)}
	otherHost := !r.Familiar && onOtherHost(o)
	// On localhost, equal addresses say nothing. A restored etcd there may be anybody's drill.
	unrelated := otherHost && slices.ContainsFunc(c.Founders, func(f cluster.Founder) bool { return cluster.IsLocalhost(f.PeerURL) })
	refused := Admission{WhyNot: fmt.Sprintf("they are of the etcd on %s, and this one's WAL is not known to continue them; "+
		"if that etcd has lost its data, `quorate restore --in-place` gets it back", c.Seed.Machine)}
	switch {
	case r.Log == LogContinues:
		return Admission{}
	case r.Log == LogDiffers && (unrelated || otherHost && !r.Restored):
		return refused
	case r.Log == LogDiffers:
		return ask
	case r.Familiar, FellowBacksUp(o), r.Log == NothingStored && c.By != o.Self.Name:
		return Admission{}
	case r.Log == LogUncompared && unrelated:
		return refused
	}
	return ask
}

// Silence is the value for Admission.Silence. It is short only on a node whose own data was replaced.
func (r Resemblance) Silence(s Settings) time.Duration {
	if r.Familiar && !r.Overtaken {
		return ClaimSilence
	}
	return s.ClaimWait()
}

// onOtherHost reports that the ledger's epoch was recorded under another host name.
func onOtherHost(o Observation) bool {
	recorded := o.Ledger.Charter.Value().Seed.Machine
	return recorded != "" && o.Settings.Machine != "" && recorded != o.Settings.Machine
}

// FellowBacksUp reports that the agent of another healthy member adds to the ledger's epoch.
func FellowBacksUp(o Observation) bool {
	return slices.ContainsFunc(o.Reports, func(r cluster.Report) bool {
		return r.Etcd.Healthy && r.Disk.Stamp != nil && r.Disk.Stamp.Charter.Nonce == o.Ledger.Charter.Value().Nonce
	})
}
