package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
)

// This file chooses the members of a cluster that is restored in place. Each machine chooses by itself,
// and machines with different lists form different clusters. So the store's list comes first, and
// lists that differ without a known cause are refused.

// storedCluster is what the ledger says of the cluster.
type storedCluster struct {
	charter cluster.Charter    // the newest; zero if there is none
	list    cluster.Checkpoint // of that epoch
	// losses are the unacknowledged ones, and lost is that of etcd's data, or zero.
	losses []cluster.Loss
	lost   cluster.Loss
	// beforeLoss are the members before etcd lost the data that is to be restored, or nil.
	beforeLoss []cluster.Member
}

func readCluster(ctx context.Context, st *archive.Archive, p replay.Plan) (s storedCluster, err error) {
	book := ledger.Open(st.Store, st.Cluster)
	listOf := func(epoch cluster.Epoch) (cluster.Checkpoint, error) {
		list, err := book.Checkpoint(ctx, epoch)
		if errors.Is(err, ledger.ErrNone) {
			err = nil
		}
		return list, err
	}
	if s.charter, err = book.Charter(ctx, 0); errors.Is(err, ledger.ErrNone) {
		return s, nil
	} else if err != nil {
		return s, err
	}
	for epoch := s.charter.Epoch; epoch > 0 && len(s.list.Members) == 0; epoch-- { // a new epoch may have no list yet
		if s.list, err = listOf(epoch); err != nil {
			return s, err
		}
	}
	if slices.ContainsFunc(s.list.Members, func(m cluster.Member) bool { return !m.Started() }) && s.list.Epoch > 1 {
		earlier, err := listOf(s.list.Epoch - 1)
		if err != nil {
			return s, err
		}
		nameLateMembers(s.list.Members, earlier.Members)
	}
	open, err := st.OpenLosses(ctx, max(p.Base.Epoch, 1), s.charter.Epoch)
	if err != nil {
		return s, err
	}
	s.losses = open
	s.lost, _ = cluster.LostData(open)
	i := slices.IndexFunc(open, func(l cluster.Loss) bool { return l.Cause == cluster.CauseDataLost && l.Epoch >= p.Base.Epoch })
	if i < 0 {
		return s, nil
	}
	then, err := listOf(open[i].Epoch)
	const clockSkew = time.Minute
	if s.beforeLoss = then.Members; then.Replaced.Until.After(p.Reaches().Add(-clockSkew)) {
		s.beforeLoss = then.Replaced.Members
	}
	return s, err
}

// nameLateMembers names those that have run in the earlier epoch. The others have been restored and started before them.
func nameLateMembers(members, earlier []cluster.Member) {
	for i, m := range members {
		for _, e := range earlier {
			if !m.Started() && slices.ContainsFunc(m.PeerURLs, e.Listens) {
				members[i].Name = e.Name
			}
		}
	}
}

// isRunByQuorate reports that agents run the stored cluster's members.
func (s storedCluster) isRunByQuorate() bool {
	isManaged := func(name string) bool { return !slices.Contains(s.list.BackupOnly, name) }
	return s.charter.Epoch > 0 && (s.charter.Seed.Kind != cluster.SeedAdopted || slices.ContainsFunc(s.list.Vetoers, isManaged))
}

// ErrRunByQuorate refuses to replace data that an agent is in charge of.
var ErrRunByQuorate = errors.New("quorate runs this etcd, and restores it without this command: " +
	"`quorate rewind --at POINT` takes a running cluster back in time, and `quorate recover` brings back one that has lost its quorum")

// chooseMembers returns every member that is known, also those that do not vote. name is --name.
func chooseMembers(stored storedCluster, site Site, name string) ([]cluster.Member, error) {
	recorded, _ := membersOf(site.Peers) // an invalid list counts as none
	own, listed := asMembers(recorded), stored.list.Members
	isHere := func(m cluster.Member) bool { return m.Listens(site.PeerURL) }
	isNamed := func(m cluster.Member) bool { return name != "" && m.Name == name }
	if lost := stored.beforeLoss; len(lost) > 0 && (len(own) == 0 || slices.ContainsFunc(lost, isHere) || slices.ContainsFunc(lost, isNamed)) {
		if len(lost) > 1 || len(own) != 1 {
			return lost, nil
		}
	}
	isNewMachine := !slices.ContainsFunc(listed, isHere) && slices.ContainsFunc(listed, isNamed)
	switch {
	case len(own) == 0 && len(listed) == 0:
		return nil, errors.New("initial-cluster: not given, and neither the store nor this machine's agent lists the members; want NAME=PEER-URL,…")
	case len(own) == 0 && stored.isRunByQuorate():
		return nil, fmt.Errorf("%w. To run these backups on an etcd of your own, give --initial-cluster", ErrRunByQuorate)
	case len(own) == 0, haveSameURLs(own, listed):
		return listed, nil
	case len(listed) == 0, len(own) == 1 && len(listed) == 1: // a single member keeps this machine's address
		return own, nil
	case isNewMachine: // its etcd has started empty, and the agent has recorded that
		return listed, nil
	}
	return nil, fmt.Errorf("initial-cluster: the store and this machine's agent list different members; choose one list, and use it on every member:\n"+
		"  the store, as of %s:\n    --initial-cluster %s\n  this machine's agent:\n    --initial-cluster %s",
		stored.list.At.UTC().Format(time.RFC3339), InitialCluster(voting(listed)), InitialCluster(own))
}

// haveSameURLs compares the agent's record, which has one URL for each member that has started, with a full list.
func haveSameURLs(recorded, full []cluster.Member) bool {
	full = slices.DeleteFunc(slices.Clone(full), func(m cluster.Member) bool { return !m.Started() })
	urls := 0
	for _, r := range recorded { // members with one name are one entry
		for _, url := range r.PeerURLs {
			if urls++; !slices.ContainsFunc(full, func(m cluster.Member) bool { return slices.Contains(m.PeerURLs, url) }) {
				return false
			}
		}
	}
	return urls == len(full)
}

// voting returns the voters that have ever run, each with a name of its own. A member that was added
// and never started may be why the cluster lost its quorum.
func voting(all []cluster.Member) []cluster.Member {
	voters := slices.DeleteFunc(cluster.Voters(all), func(m cluster.Member) bool { return !m.Started() || len(m.PeerURLs) == 0 })
	slices.SortFunc(voters, func(a, b cluster.Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.PeerURLs[0], b.PeerURLs[0]))
	})
	uses := map[string]int{}
	for i, m := range voters {
		if uses[m.Name]++; uses[m.Name] > 1 { // etcd sets its own name again when it starts
			voters[i].Name = fmt.Sprint(m.Name, "-", uses[m.Name])
		}
	}
	return voters
}

// chooseSelf returns the index of this machine's member. ownURLs are its peer URLs as the agent or the
// old data has them, and isLocal reports that a URL has one of this machine's addresses.
func chooseSelf(members []cluster.Member, name string, ownURLs []string, isLocal func(url string) bool) (int, error) {
	known := slices.IndexFunc(members, func(m cluster.Member) bool { return slices.ContainsFunc(ownURLs, m.Listens) })
	named := slices.IndexFunc(members, func(m cluster.Member) bool { return m.Name == name })
	var names []string
	var local []int
	for i, m := range members {
		if names = append(names, m.Name); slices.ContainsFunc(m.PeerURLs, isLocal) {
			local = append(local, i)
		}
	}
	switch {
	case named >= 0 && known >= 0 && named != known:
		return 0, fmt.Errorf("name: this is the data directory of %s, not of %s; run this command on %[2]s's machine", members[known].Name, name)
	case named >= 0 && known < 0 && len(local) == 1 && local[0] != named:
		return 0, fmt.Errorf("name: this machine has the address of %s, not of %s; run this command on %[2]s's machine", members[local[0]].Name, name)
	case named >= 0:
		return named, nil
	case len(members) == 1:
		return 0, nil
	case name != "":
		return 0, fmt.Errorf("name: %q is not among the members; want one of %s, or other members with --initial-cluster", name, strings.Join(names, ", "))
	case known >= 0:
		return known, nil
	case len(local) == 1:
		return local[0], nil
	}
	return 0, fmt.Errorf("name: not given, and nothing shows which member this machine is; want one of %s", strings.Join(names, ", "))
}

func asMembers(urls types.URLsMap) (all []cluster.Member) {
	for _, name := range slices.Sorted(maps.Keys(urls)) {
		all = append(all, cluster.Member{Name: name, PeerURLs: urls[name].StringSlice()})
	}
	return all
}

// InitialCluster writes members as etcd's --initial-cluster.
func InitialCluster(members []cluster.Member) string {
	var all []string
	for _, m := range members {
		for _, url := range m.PeerURLs {
			all = append(all, m.Name+"="+url)
		}
	}
	return strings.Join(all, ",")
}
