package hosts

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Goal is what a deployment does to the cluster. Empty: that is not known.
type Goal string

// The goals.
const (
	Create  Goal = "create"
	Restore Goal = "restore"
	Change  Goal = "change"
)

// Intent is what a deployment will do, and what must be true when it ends.
type Intent struct {
	Goal    Goal      `json:"goal"`
	Summary string    `json:"summary"`
	Changes []string  `json:"changes"`
	AsOf    time.Time `json:"as_of,omitzero"` // of a restore

	Identity string        `json:"-"` // of the cluster that the hosts must be in; empty: any one
	Epoch    cluster.Epoch `json:"-"` // the least that they must be in
	// Lost are the members to declare lost, if the agents cannot prove it. A declaration also accepts
	// an incomplete restore, so there are none if that is to be feared.
	Lost     []string      `json:"-"`
	LostIn   cluster.Epoch `json:"-"` // their names may be those of new members in the next
	NoQuorum bool          `json:"-"` // there is none to protect
	Moves    bool          `json:"-"` // to a store that lacks the cluster
	NewKeys  bool          `json:"-"` // the store needs a snapshot with the new keys
}

// MoveReason is that of the pause which a cluster leaves behind in its earlier store. It is stored and compared.
const MoveReason = "the cluster moves to another store"

// errUnprotected marks a refusal of the settings themselves.
type errUnprotected struct{ error }

// intend decides what the deployment does, or refuses what is probably a mistake. It has no goal if no host has
// data and none could read the store.
func intend(w Wanted, all []Looked) (Intent, error) {
	s, read := surveyed(all)
	var in Intent
	var err error
	switch st := *s.Store; {
	case slices.ContainsFunc(all, Looked.holds):
		in, err = change(w, all, st)
	case !read:
		return Intent{}, nil
	case st.Served || st.HasBackup:
		in, err = restore(w, s)
	default:
		in, err = create(w, s)
	}
	in.Changes = changes(all)
	in.NoQuorum = !w.Quorum && !slices.ContainsFunc(all, func(l Looked) bool { return l.Survey != nil && l.Survey.Quorum })
	return in, err
}

// create is for hosts without data, and a store in which the cluster has never served.
func create(w Wanted, s Survey) (Intent, error) {
	st, holds := s.Store, ""
	if len(st.Others) > 0 {
		holds = "; the store holds " + english.WordSeries(st.Others, "and")
	}
	switch {
	case s.Unprotected != "":
		return Intent{}, errUnprotected{errors.New(s.Unprotected)}
	case len(w.Gone) > 0 && st.Epoch == 0:
		return Intent{}, fmt.Errorf("gone: neither the hosts nor the store have a cluster %s%s. To restore one, give its --store and --cluster. "+
			"To start a new, empty one, leave out --gone", w.Cluster, holds)
	case len(st.Others) > 0 && !w.Settings["cluster"]:
		return Intent{}, Unnamed(w.Cluster, st.Others)
	}
	return Intent{Goal: Create, Summary: "start a new, empty cluster " + w.Cluster + holds, Lost: labels(st.Members), LostIn: st.Epoch}, nil
}

// Unnamed refuses a new cluster with the default name in a store that holds others.
func Unnamed(name string, others []string) error {
	return fmt.Errorf("cluster: not given, so this would start a new, empty cluster %s; the store holds %s. Give --cluster: that name to restore it, "+
		"or a new name for a new cluster", name, english.WordSeries(others, "and"))
}

// restore is for hosts without data, and a store that holds the cluster.
func restore(w Wanted, s Survey) (Intent, error) {
	st := s.Store
	const separate = "For a separate cluster, give another --cluster"
	unnamed := slice.Without(names(st.Members), w.Gone)
	otherCA := strings.HasPrefix(st.Site, "ca:") && strings.HasPrefix(s.Site, "ca:") && s.Site != st.Site
	switch {
	case len(st.Running) > 0:
		return Intent{}, fmt.Errorf("cluster %s still runs on %s. %s. To move it, list its hosts beside the new ones, "+
			"and then remove them with `quorate ssh destroy`", w.Cluster, english.WordSeries(st.Running, "and"), separate)
	case st.Left && !slices.Contains(w.Drop, "store"):
		return Intent{}, fmt.Errorf("store: cluster %s has moved from this store to another, which has its later writes; give that --store. "+
			"If that one is lost, add --drop store", w.Cluster)
	case len(unnamed) > 0:
		return Intent{}, fmt.Errorf("the store holds cluster %s, and none of these hosts has its data. %s. "+
			"To restore it here, make sure that its machines are permanently off, and add --gone %s", w.Cluster, separate, strings.Join(names(st.Members), ","))
	case !st.HasBackup:
		return Intent{}, fmt.Errorf("the store has no backup of cluster %s, so nothing can be restored. To start an empty cluster, give another --cluster", w.Cluster)
	case st.Unreadable != "" && !slices.Contains(w.Drop, backupKeys):
		return Intent{}, fmt.Errorf("keys: they cannot restore the newest backup (%s); %s. %s", st.Unreadable, giveClusterKeys, separate)
	case otherCA && !w.dropsCA():
		return Intent{}, errOtherCA
	}
	in := Intent{Goal: Restore, Summary: "restore cluster " + w.Cluster + " from " + st.URL, AsOf: st.AsOf, Identity: st.Identity, Epoch: st.Epoch}
	if st.Served {
		in.Epoch++
	}
	if !st.AsOf.IsZero() {
		in.Summary += ", as of " + st.AsOf.UTC().Format(time.RFC3339)
	}
	if st.Incomplete != "" {
		in.Summary += ". That may need `quorate recover` on a host while this command waits: " + st.Incomplete
	} else {
		in.Lost, in.LostIn = labels(st.Members), st.Epoch
	}
	return in, nil
}

// change is for hosts of which some have the cluster's data.
func change(w Wanted, all []Looked, st Stored) (Intent, error) {
	in := Intent{Goal: Change, Summary: "change the existing cluster " + w.Cluster}
	var holders []string
	for _, l := range all {
		if !l.holds() {
			continue
		}
		holders = append(holders, l.Host.Name)
		if l.Survey != nil {
			in.Identity = cmp.Or(in.Identity, l.Survey.Identity)
		}
		if err := cmp.Or(keepsStore(w, l, st), keepsCA(w, l), keepsBackupKeys(w, l, st)); err != nil {
			return in, err
		}
		in.Moves = in.Moves || l.movesTo(st)
		in.NewKeys = in.NewKeys || l.Next.hasStore() && l.changesBackupKeys()
	}
	for _, m := range w.Members {
		i := slices.IndexFunc(all, func(l Looked) bool { return l.Host.Name == m.Name })
		if m.Healthy && i >= 0 && !all[i].holds() && m.Address != all[i].Host.Address {
			return in, fmt.Errorf("%s: still runs at %s; give that address, or remove it first with `quorate ssh destroy`", m.Name, m.Address)
		}
	}
	if in.Moves {
		in.Summary += ", and move it to " + st.URL + " without its earlier backups"
	}
	voters := names(cluster.Voters(st.Members))
	if w.Quorum || len(voters) == 0 || len(both(voters, holders)) >= cluster.Quorum(len(voters)) {
		return in, nil
	}
	if lost := slice.Without(voters, holders); len(slice.Without(lost, w.Gone)) > 0 {
		return in, fmt.Errorf("cluster %s has no quorum without the data of %s. Bring those hosts back. "+
			"If they are permanently gone, add --gone %s, which may lose their last writes", w.Cluster, english.WordSeries(lost, "and"), strings.Join(lost, ","))
	}
	in.Summary += ", which has lost its quorum: it continues from the data on " + english.WordSeries(holders, "and")
	return in, nil
}

// movesTo reports a store that lacks the cluster or that it has left, in place of the host's. Another URL of the same store is none.
func (l Looked) movesTo(st Stored) bool {
	differs := l.Facts.hasStore() && l.Next.hasStore() && l.Facts.Settings["store"] != l.Next.Settings["store"]
	hasCluster := l.Survey != nil && st.Epoch > 0 && st.Identity == l.Survey.Identity && !st.Left
	return differs && !hasCluster
}

func keepsStore(w Wanted, l Looked, st Stored) error {
	if !l.movesTo(st) || slices.Contains(w.Drop, "store") {
		return nil
	}
	return fmt.Errorf("store: not the one in which the hosts keep cluster %s; give that --store. To move to this one, and leave the earlier backups behind, add --drop store", w.Cluster)
}

func labels(members []cluster.Member) []string {
	all := slice.Map(members, cluster.Member.Label)
	slices.Sort(all)
	return all
}

// names leaves out a member that has never started, and so has none.
func names(members []cluster.Member) []string {
	return labels(slice.Where(members, cluster.Member.Started))
}
