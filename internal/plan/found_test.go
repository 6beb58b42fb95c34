package plan

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// gathers is a source into which machines get one by one.
func gathers(o *Observation) {
	v := o.View.Value()
	v.Gathers, v.Authoritative = true, false
	o.View = cluster.Known(v)
}

func untried(names ...string) opt { return func(o *Observation) { o.Untried = names } }

func TestFound(t *testing.T) { check(t, foundRows()) }

func foundRows() map[string]row {
	return map[string]row{
		"nothing is known":                               {Observation{}, "wait: waiting until the data directory can be read"},
		"the disk is unread":                             {see(unread), "wait: waiting until the data directory can be read (permission denied)"},
		"lone node, silent peers":                        {see(), "wait: waiting to bootstrap until enough peers with empty disks respond; after --founding-wait a majority is enough (1 of 3; waiting for b c)"},
		"lone node, not in the view":                     {see(peers("b", "c")), "wait: waiting for discovery to list this machine: check --peers and --host"},
		"three empty machines":                           {see(justStarted, empty("b", "c")), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+b+c}"},
		"the oldest three of five found":                 {see(justStarted, peers("a", "b", "c", "d", "e"), empty("b", "c", "d", "e")), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+b+c}"},
		"one of each zone founds":                        {see(justStarted, peers("a", "b", "c", "d", "e"), empty("b", "c", "d", "e"), placed("1", "1", "1", "2", "3")), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+d+e}"},
		"two of three zones, three founders":             {see(justStarted, peers("a", "b", "c", "d", "e"), empty("b", "c", "d", "e"), placed("1", "1", "1", "2", "2")), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+b+d}"},
		"a fourth has not been asked yet":                {see(justStarted, peers("a", "b", "c", "d"), empty("b", "c"), untried("d")), "wait: waiting to bootstrap until every peer has been checked for a running etcd, for up to --founding-wait (d)"}, // it used to found beside the etcd of d
		"a fourth has not been asked for long":           {see(peers("a", "b", "c", "d"), empty("b", "c"), untried("d")), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+b+c}"},
		"backups, and no charter":                        {see(justStarted, empty("b", "c"), snapshot("k", 0)), "refuse: the ledger is empty but the store has backups, so it may have been lost: restore one with `quorate recover --backup KEY` (k)"}, // an expiry rule had deleted the ledger: an empty cluster was founded beside good backups
		"no charter, and the backups are unread":         {see(justStarted, empty("b", "c"), unknownBackup), "wait: the ledger is empty: checking the store for backups before bootstrapping"},
		"two of three at once wait":                      {see(justStarted, empty("b")), "wait: waiting to bootstrap until enough peers with empty disks respond; after --founding-wait a majority is enough (2 of 3; waiting for c)"},
		"two of three after a while found":               {see(empty("c")), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+c}"},
		"one of two is no majority":                      {see(size(2)), "wait: waiting to bootstrap until enough peers with empty disks respond; after --founding-wait a majority is enough (1 of 2; waiting for b c)"},
		"two of three in a source that gathers wait":     {see(gathers, empty("b"), peers("a", "b")), "wait: waiting to bootstrap until discovery lists every initial member (2 of 3)"},                              // DNS, half done
		"two of a whole source that lists but two found": {see(empty("b"), peers("a", "b")), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+b}"}, // a zone without capacity
		"two of three of a whole one found":              {see(gathers, empty("c")), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+c}"},
		"a source that gathers, for an automatic size":   {see(auto(3), gathers, empty("b"), peers("a", "b")), "wait: waiting to bootstrap until discovery lists every initial member (2 of 3)"},
		"a node of one":                                  {see(justStarted, size(1), peers("a")), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a}"},
		"a dying peer is no founder":                     {see(justStarted, empty("b", "c"), state("c", cluster.Terminating)), "wait: waiting to bootstrap until enough peers with empty disks respond; after --founding-wait a majority is enough (2 of 3)"},
		"a leaving peer is no founder":                   {see(justStarted, empty("b", "c"), says("c", func(r *cluster.Report) { r.Leaving = true })), "wait: waiting to bootstrap until enough peers with empty disks respond; after --founding-wait a majority is enough (2 of 3; waiting for c)"},
		"a peer of another name is no founder":           {see(justStarted, empty("b"), says("x", func(r *cluster.Report) { r.PeerURL = at("c") })), "wait: waiting to bootstrap until enough peers with empty disks respond; after --founding-wait a majority is enough (2 of 3; waiting for c)"},
		"a pending machine founds":                       {see(justStarted, empty("b", "c"), state("c", cluster.Pending)), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+b+c}"},
		"the machine itself is dying":                    {see(empty("b", "c"), state("a", cluster.Terminating)), "wait: this machine is being terminated"},
		"the source names this machine otherwise":        {see(empty("b", "c"), peers("x", "b", "c"), movedTo("x", "a")), "refuse: discovery lists this machine under another name: check --name (x, not a)"},
		"the source is down":                             {see(empty("b", "c"), sourceDown), "wait: waiting for the discovery provider to list the peers"},
		"the store is down":                              {see(empty("b", "c"), storeDown), "wait: the disk is empty: waiting to read the ledger from the store"},
		"the store ignores the condition":                {see(empty("b", "c"), ledger(func(l *Ledger) { l.Unfit = "two creates won" })), "refuse: the store has no atomic create-if-absent, which the ledger needs: upgrade it or use another --store (two creates won)"},
		"a peer holds data":                              {see(empty("b"), holds("c", 1, 2, 3)), "wait: not bootstrapping: a peer already has etcd data (c)"},
		"a peer runs an etcd of its own":                 {see(empty("b", "c"), says("c", func(r *cluster.Report) { r.Disk.State = cluster.DiskElsewhere })), "wait: not bootstrapping: a peer already has etcd data (c)"},
		"an etcd without an agent answers":               {see(empty("b"), func(o *Observation) { o.Strangers = []string{at("c")} }), "wait: not bootstrapping: a peer runs etcd without a responding agent; start quorate there to adopt it (http://c:2380)"},
		"a peer knows a charter":                         {see(empty("b", "c"), says("c", func(r *cluster.Report) { c := charterOf(1, "c"); r.Charter = &c })), "wait: a peer has a newer bootstrap record: waiting to read it (c)"},
		"a peer's disk is unread":                        {see(justStarted, empty("b"), says("c", func(r *cluster.Report) { r.Disk = cluster.Disk{} })), "wait: waiting to bootstrap until enough peers with empty disks respond; after --founding-wait a majority is enough (2 of 3; waiting for c)"},
		"a peer is of another cluster":                   {see(empty("b"), func(o *Observation) { o.Others = []string{"c is of other"} }), "refuse: a discovered peer belongs to another cluster: check --peers and --cluster (c is of other)"},
		"the size is the source's":                       {see(auto(3), empty("b", "c")), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+b+c}"},
		"the size is the source's, which is down":        {see(auto(3), empty("b", "c"), sourceDown), "wait: waiting for the discovery provider to list the peers"},
		"the size is a source's that knows none":         {see(auto(0), empty("b", "c")), "refuse: cannot bootstrap without a cluster size: set --size, or use a discovery provider that reports it"},
		"no size, and a source without one":              {see(size(0), empty("b", "c")), "refuse: cannot bootstrap without a cluster size: set --size, or use a discovery provider that reports it"},
		"no size, and a source that has one":             {see(size(0), empty("b", "c"), func(o *Observation) { v := o.View.Value(); v.Size = 3; o.View = cluster.Known(v) }), "found: bootstrapping a new cluster: the ledger is empty and enough peers have empty disks: WriteCharter{1 empty a+b+c}"},
		"it has left":                                    {see(leaving, empty("b", "c")), "wait: this node has left the cluster: run `quorate leave --undo` to rejoin"},
		"etcd that served here elsewhere is down":        {see(elsewhere), "wait: the etcd that quorate did not start is down, and its data is in another directory: start it, or set --etcd-data-dir"},
		"etcd ended too soon":                            {see(empty("b", "c"), func(o *Observation) { o.Process.NotBefore = o.Now.Add(time.Second) }), "wait: etcd exited soon after it started: waiting before the next start (until 12:00:01)"},
		"founder, first start":                           {see(charter(1, "a", "b", "c")), "found: starting etcd as an initial member (initial member of epoch 1): WriteStartedMark{1}, StartEtcd{new}"},
		"founder, marked by this disk":                   {see(charter(1, "a", "b", "c"), mark("disk-a")), "found: starting etcd as an initial member (initial member of epoch 1): WriteStartedMark{1}, StartEtcd{new}"}, // a crash between mark and start
		"founder, late, the others live":                 {see(charter(1, "a", "b", "c"), leads("b", unpublished("a"), voter("b"), voter("c"))), "found: starting etcd as an initial member (initial member of epoch 1): WriteStartedMark{1}, StartEtcd{new}"},
		"founder, the others' last list waits for it":    {see(charter(1, "a", "b", "c"), checkpoint(unpublished("a"), voter("b"), voter("c"))), "found: starting etcd as an initial member (initial member of epoch 1): WriteStartedMark{1}, StartEtcd{new}"},
		"founder, its mark is unread":                    {see(charter(1, "a", "b", "c"), ledger(func(l *Ledger) { l.Mark = cluster.Unknown[cluster.StartedMark]() })), "wait: this node is an initial member: waiting to read from the store whether it has started before"},
		"founder, the list is unread":                    {see(charter(1, "a", "b", "c"), ledger(func(l *Ledger) { l.Checkpoint = cluster.Unknown[cluster.Checkpoint]() })), "wait: no quorum: recovery waits until the last member list can be read from the store"},
		"founder without a store":                        {see(noStore, charter(1, "a", "b", "c"), ledger(func(l *Ledger) { l.Checkpoint = cluster.Unknown[cluster.Checkpoint]() })), "found: starting etcd as an initial member (initial member of epoch 1): WriteStartedMark{1}, StartEtcd{new}"},
		"founder, wiped: another disk has started":       {see(charter(1, "a", "b", "c"), mark("disk-lost")), "wait: no quorum, but enough members may return to restore it (waiting for b c)"},
		"founder, wiped beside a kept disk id":           {see(charter(1, "a", "b", "c"), mark("disk-a"), spent("e1")), "wait: no quorum, but enough members may return to restore it (waiting for b c)"},
		"founder, wiped, cluster alive":                  {see(charter(1, "a", "b", "c"), mark("disk-lost"), leads("b", voters("a", "b", "c")...)), "wait: waiting for the leader's agent to remove this node's previous member, whose disk was lost (member a, leader b)"},
		"founder, unmarked, but its entry has published": {see(charter(1, "a", "b", "c"), leads("b", voters("a", "b", "c")...)), "wait: waiting for the leader's agent to remove this node's previous member, whose disk was lost (member a, leader b)"}, // the mark was lost with the ledger
		"founder, replaced, no entry":                    {see(charter(1, "a", "b", "c"), leads("b", voters("b", "c", "d")...)), "wait: the cluster is full: standing by as a spare (3 voters of 3)"},
		"founder, replaced, invited as a learner":        {see(charter(1, "a", "b", "c"), leads("b", voter("b"), voter("c"), unstarted(cluster.Member{ID: 9, PeerURLs: []string{at("a")}, Learner: true})), invites("b", 9, "disk-a")), "join: starting etcd to join the cluster (member 9): StartEtcd{existing}"}, // it used to start under its old identity
		"founder, two clusters answer":                   {see(charter(1, "a", "b", "c"), leads("b", voters("b")...), leads("c", voters("c")...), says("c", func(r *cluster.Report) { r.Etcd.ClusterID = 9 })), "refuse: two different clusters are responding: stop one of them"},
		"founder at another address":                     {see(charter(1, "b", "c"), writtenFor("x")), "wait: no quorum, but enough members may return to restore it (waiting for b c)"},
		"founder of a backup seed":                       {see(charter(2, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedBackup, Backup: "k1"})), "found: restoring the backup named in the bootstrap record (initial member of epoch 2, k1): RestoreSeed{2}"},
		"founder, seed staged":                           {see(charter(2, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedBackup, Backup: "k1"}), staged(2)), "found: installing the restored data (initial member of epoch 2): WriteStartedMark{2}, InstallSeed{2}"},
		"founder, seed staged, crash after spending":     {see(charter(2, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedBackup, Backup: "k1"}), staged(2), mark("disk-a"), spent("e2")), "found: installing the restored data (initial member of epoch 2): WriteStartedMark{2}, InstallSeed{2}"},
		"founder, seed staged, another disk voted":       {see(charter(2, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedBackup, Backup: "k1"}), staged(2), mark("disk-x")), "wait: no quorum, but enough members may return to restore it (waiting for b c)"}, // amnesia by a returning disk
		"founder, seed staged for another epoch":         {see(charter(3, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedBackup, Backup: "k1"}), staged(2)), "found: restoring the backup named in the bootstrap record (initial member of epoch 3, k1): RestoreSeed{3}"},
		"founder, restored data wiped":                   {see(charter(2, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedBackup, Backup: "k1"}), mark("disk-a"), spent("e2")), "wait: no quorum, but enough members may return to restore it (waiting for b c)"},
		"founder, seed failed thrice":                    {see(charter(2, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedBackup, Backup: "k1"}), seedFails(3)), "wait: no quorum, but enough members may return to restore it (waiting for b c)"},
		"founder, seed failed twice":                     {see(charter(2, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedBackup, Backup: "k1"}), seedFails(2)), "found: restoring the backup named in the bootstrap record (initial member of epoch 2, k1): RestoreSeed{2}"},
		"survivor's disk gone before it seeded":          {see(charter(2, "a"), seed(cluster.Seed{Kind: cluster.SeedSurvivor, Survivor: "a", Member: id("a")})), "refuse: every disk is lost and no backup can be restored: run `quorate recover --empty` to start an empty cluster (epoch 2)"},
		"survivor, crash between aside and install":      {see(charter(2, "a"), seed(cluster.Seed{Kind: cluster.SeedSurvivor, Survivor: "a", Member: id("a")}), staged(2)), "found: installing the restored data (initial member of epoch 2): WriteStartedMark{2}, InstallSeed{2}"},
		"named for a lost ledger":                        {see(charter(1, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedLost})), "wait: no quorum, but enough members may return to restore it (waiting for a b c)"},
		"adopted founder with an empty disk":             {see(charter(1, "a", "b", "c"), seed(cluster.Seed{Kind: cluster.SeedAdopted, ClusterID: 7})), "wait: no quorum, but enough members may return to restore it (waiting for a b c)"},
	}
}

// placed puts the machines of the view into zones, in its order.
func placed(zones ...string) opt {
	return func(o *Observation) {
		v := o.View.Value()
		v.Peers = slices.Clone(v.Peers)
		for i, z := range zones {
			v.Peers[i].Zone = z
		}
		o.View = cluster.Known(v)
	}
}
