// Package statustest builds the status of a cluster of three for each status code, from its agents' reports.
package statustest

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
)

// Now is the time of every status. It has a fraction of a second, which people must not be shown.
var Now = time.Date(2026, 1, 31, 12, 0, 0, 123456789, time.UTC)

// Cluster is what the agent of n1 has heard. At first n1 leads, and all is well.
type Cluster struct {
	N1, N2, N3 *cluster.Report // nil: that agent does not respond
	Others     []cluster.Report
	Members    []cluster.Member
	Size       int
	// Add adds what the agent knows without reports.
	Add func(*control.Status)
}

func newCluster() *Cluster {
	c := &Cluster{Size: 3}
	for i, at := range []**cluster.Report{&c.N1, &c.N2, &c.N3} {
		r, m := node(i + 1)
		*at, c.Members = &r, append(c.Members, m)
	}
	c.N1.Keeper = true
	return c
}

func node(number int) (cluster.Report, cluster.Member) {
	id, digit := cluster.MemberID(number), string(rune('0'+number))
	name, host := "n"+digit, "10.0.0."+digit
	r := cluster.Report{Cluster: "prod", Name: name, Host: host, PeerURL: "http://" + host + ":2380", Agent: "http://" + host + ":2378", Client: "http://" + host + ":2379",
		At: Now, Launched: Now.Add(-time.Hour), Charter: &cluster.Charter{Epoch: 2}, Reason: "serve: voter",
		Backup: &cluster.Backup{Epoch: 2, Revision: 1200, StoredSize: 22 << 10, At: Now.Add(-10 * time.Minute)},
		Disk:   cluster.Disk{State: cluster.DiskData, MemberID: id, ClusterID: 0xc1d, Stamp: &cluster.Stamp{Epoch: 2}},
		Etcd: cluster.EtcdState{Running: true, Healthy: true, MemberID: id, ClusterID: 0xc1d, Leader: 1, Term: 5, Index: 100, Applied: 100,
			Version: "3.7.5", DBSize: 4 << 20}}
	return r, cluster.Member{ID: id, Name: name, PeerURLs: []string{r.PeerURL}}
}

func (c *Cluster) each(change func(*cluster.Report)) {
	for _, r := range []*cluster.Report{c.N1, c.N2, c.N3} {
		if r != nil {
			change(r)
		}
	}
}

// VoterDown adds two voters, one of which is down. The three others stay as the scene has made them.
func VoterDown(c *Cluster) {
	well, fourth := node(4)
	down, fifth := node(5)
	down.Etcd, down.Reason = cluster.EtcdState{}, "start: starting etcd"
	well.BackupOnly, down.BackupOnly = c.N1.BackupOnly, c.N1.BackupOnly
	well.Backup, down.Backup = c.N1.Backup, c.N1.Backup
	c.Others, c.Members, c.Size = append(c.Others, well, down), append(c.Members, fourth, fifth), c.Size+2
	c.N1.Care.Ails = append(c.N1.Care.Ails, cluster.Ailment{Member: 5, Kind: "down", Why: "its etcd is not running"})
}

// MajorityLost leaves n1 alone, without a leader.
func MajorityLost(c *Cluster) {
	c.N2, c.N3 = nil, nil
	c.N1.Keeper, c.N1.Etcd.Healthy, c.N1.Etcd.Leader = false, false, 0
	c.N1.Code, c.N1.Reason = "quorum_may_return", "wait: no quorum, but enough members may return to restore it (waiting for n2 n3)"
}

// Status applies the changes to a healthy cluster, and summarizes it as an agent does.
func Status(changes ...func(*Cluster)) control.Status {
	c := newCluster()
	for _, change := range changes {
		change(c)
	}
	var all []cluster.Report
	c.each(func(r *cluster.Report) { all = append(all, *r) })
	reports, several := status.OneCluster(slices.Concat(all, c.Others))
	s := status.Summarize("prod", c.Size, reports, c.Members, Now).BesideCluster(several)
	if !c.N1.LedgerApart {
		s.StoreURL = "s3://backups"
	}
	if c.Add != nil {
		c.Add(&s)
	}
	return s
}
