package plan

import (
	"maps"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

// printing is node a, its disk empty, in a registry of a, b and c, recorded as
// the founders, with leave to register; nobody answers.
func printing(options ...func(*Print)) Print {
	o := Print{Name: "a", PeerURL: at("a"), Scheme: "http", Join: cluster.JoinReplace, Size: 3, Register: true, Token: "t",
		Disk: cluster.Disk{State: cluster.DiskEmpty}, Mark: MarkNone, Registry: true, Vitals: map[cluster.MemberID]Vital{}}
	registered(3, "a", "b", "c")(&o)
	recorded("a", "b", "c")(&o)
	for _, set := range options {
		set(&o)
	}
	return o
}

func registered(size int, names ...string) func(*Print) {
	return func(o *Print) {
		v := cluster.View{Size: size}
		for _, n := range names {
			v.Peers = append(v.Peers, machine(n))
		}
		o.View = cluster.Known(v)
	}
}

// recorded are the founders that the registry keeps.
func recorded(names ...string) func(*Print) {
	return func(o *Print) {
		var all []cluster.Founder
		for _, n := range names {
			all = append(all, cluster.Founder{Name: n, PeerURL: at(n)})
		}
		o.Founders = cluster.Known(all)
	}
}

// unrecorded is a registry by which nobody has founded yet.
func unrecorded(o *Print) { o.Founders = cluster.Absent[[]cluster.Founder]() }

func outOfStep(o *Print) { o.OutOfStep = true }

// quorum answers with these members; those named are healthy, others unwell.
func quorum(members []cluster.Member, healthy ...string) func(*Print) {
	return func(o *Print) {
		o.Answers = []PrintAnswer{{At: "x", ClusterID: 7, Members: members}}
		o.Members = cluster.Known(members)
		for _, n := range healthy {
			o.Vitals[id(n)] = VitalHealthy
		}
	}
}

func mute(names ...string) func(*Print) {
	return func(o *Print) {
		for _, n := range names {
			o.Vitals[id(n)] = VitalSilent
		}
	}
}

// noSize is a node without --size, whose run has removed one of so many voters.
func noSize(before int) func(*Print) {
	return func(o *Print) { o.DefaultSize, o.VotersBefore = true, before }
}

func marked(m Mark) func(*Print)                     { return func(o *Print) { o.Mark = m } }
func byStrategy(j cluster.JoinStrategy) func(*Print) { return func(o *Print) { o.Join = j } }
func most(n int) func(*Print)                        { return func(o *Print) { o.Size = n } }
func justAsks(o *Print)                              { o.Register = false }
func asVoter(o *Print)                               { o.AsVoter = true }
func first(o *Print)                                 { o.First = true }
func aList(o *Print)                                 { o.Registry = false }
func named(name string) func(*Print)                 { return func(o *Print) { o.Name, o.PeerURL = name, at(name) } }
func onData(o *Print) {
	o.Disk = cluster.Disk{State: cluster.DiskData, ClusterID: 7, MemberID: id("a")}
}
func plus(a []cluster.Member, b ...cluster.Member) []cluster.Member { return slices.Concat(a, b) }
func answers(clusters ...cluster.ClusterID) func(*Print) {
	return func(o *Print) {
		for _, c := range clusters {
			o.Answers = append(o.Answers, PrintAnswer{At: "x", ClusterID: c})
		}
	}
}

// fellow is a founder that has started and waits: it lists these, without a quorum.
func fellow(members ...cluster.Member) func(*Print) {
	return func(o *Print) { o.Answers = []PrintAnswer{{At: "x", ClusterID: 7, Members: members}} }
}

// lone is b, once the only voter, which has taken these entries and lost its quorum to one.
func lone(more ...cluster.Member) func(*Print) {
	return func(o *Print) {
		o.Answers = []PrintAnswer{{At: "x", ClusterID: 7, MemberID: id("b"), Members: plus([]cluster.Member{voter("b")}, more...)}}
	}
}

// also is one more answer, by a peer port.
func also(members ...cluster.Member) func(*Print) {
	return func(o *Print) {
		o.Answers = append(o.Answers, PrintAnswer{At: "y", ClusterID: 7, Members: members})
	}
}

func TestDecidePrint(t *testing.T) {
	tests := printRows()
	for _, name := range slices.Sorted(maps.Keys(tests)) {
		if got := askPrint(tests[name].see); got != tests[name].want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tests[name].want)
		}
	}
}

// askPrint is the decision in words.
func askPrint(o Print) string { return DecidePrint(o).String() }

// printRow is a row of the specification of print mode.
type printRow = rowOf[Print]

func printRows() map[string]printRow {
	return map[string]printRow{
		"nothing is known":              {Print{}, "wait: waiting until the data directory can be read"},
		"the source is down":            {printing(func(o *Print) { o.View = cluster.Unknown[cluster.View]() }), "wait: waiting for the discovery provider to list the peers"},
		"the source is down, and why":   {printing(func(o *Print) { o.View, o.Unread = cluster.Unknown[cluster.View](), "no such token" }), "wait: waiting for the discovery provider to list the peers (no such token)"},
		"two clusters":                  {printing(answers(7, 8)), "refuse: two different clusters are responding: stop one of them"},
		"not registered":                {printing(registered(3, "b", "c")), "register: registering this node with the discovery service: RegisterSelf{a}"},
		"not registered, only asks":     {printing(registered(3, "b", "c"), justAsks), "wait: registering this node with the discovery service (with --register: register a with the discovery service)"},
		"registered by another address": {printing(func(o *Print) { o.PeerURL = at("z") }), "register: registering this node with the discovery service: RegisterSelf{a}"},

		"founds":                                            {printing(), "found: every initial member is discovered and no etcd responds: bootstrapping a new cluster: MarkDisk{}, StartEtcd{new}"},
		"founds again: it has not started":                  {printing(marked(MarkOurs)), "found: every initial member is discovered and no etcd responds: bootstrapping a new cluster: StartEtcd{new}"},
		"would found":                                       {printing(justAsks), "wait: every initial member is discovered and no etcd responds: bootstrapping a new cluster (with --register: record that this disk has been used; start etcd)"},
		"a list proves no first start":                      {printing(aList), "refuse: cannot tell a first start from a lost disk: if the cluster has never run, pass --first-start on each initial member"},
		"late, and a list proves nothing":                   {printing(aList, fellow(unpublished("a"), unpublished("b"), unpublished("c"))), "refuse: cannot tell a first start from a lost disk: if the cluster has never run, pass --first-start on each initial member"},
		"late, and it is the first start":                   {printing(aList, first, fellow(unpublished("a"), unpublished("b"), unpublished("c"))), "found: the other initial members are waiting for this node: MarkDisk{}, StartEtcd{new}"},
		"a list, and this disk is marked":                   {printing(aList, marked(MarkOurs)), "found: every initial member is discovered and no etcd responds: bootstrapping a new cluster: StartEtcd{new}"},
		"founds from a list, without leave":                 {printing(aList, first, justAsks), "found: every initial member is discovered and no etcd responds: bootstrapping a new cluster: StartEtcd{new}"},
		"beside an earlier etcd's data":                     {printing(func(o *Print) { o.Disk.OtherData = "/q/member" }), "refuse: " + CodeOtherData.Text() + " (/q/member)"},
		"a lost disk never founds":                          {printing(marked(MarkOther)), "refuse: this node ran before on a disk that is lost, and no member responds: start the other members"},
		"a mark unread founds nothing":                      {printing(marked("")), "wait: waiting to read whether this node has started before on another disk"},
		"the source is not complete":                        {printing(unrecorded, registered(3, "a", "b")), "wait: waiting to bootstrap until discovery lists every initial member (2 of 3)"},
		"the size of the registry founds":                   {printing(unrecorded, most(5)), "found: every initial member has registered and no etcd responds: recording the initial members: WriteFounders{a+b+c}"},
		"records who founds":                                {printing(unrecorded), "found: every initial member has registered and no etcd responds: recording the initial members: WriteFounders{a+b+c}"},
		"would record who founds":                           {printing(unrecorded, justAsks), "wait: every initial member has registered and no etcd responds: recording the initial members (with --register: record a, b, c as the initial members)"},
		"who founds is unread":                              {printing(func(o *Print) { o.Founders = cluster.Unknown[[]cluster.Founder]() }), "wait: waiting to read the initial members from the discovery service"},
		"recorded, whoever registered since":                {printing(registered(3, "d", "e", "f", "a")), "found: every initial member is discovered and no etcd responds: bootstrapping a new cluster: MarkDisk{}, StartEtcd{new}"},
		"not among those recorded":                          {printing(recorded("b", "c", "d")), "wait: this node is not an initial member: waiting for a member to respond (initial members: 3)"}, // the registry lost a member's registration
		"recorded at another address":                       {printing(func(o *Print) { o.Founders = cluster.Known([]cluster.Founder{{Name: "a", PeerURL: at("z")}}) }), "wait: this node is not an initial member: waiting for a member to respond (initial members: 1)"},
		"founded otherwise":                                 {printing(recorded()), "wait: this node is not an initial member: waiting for a member to respond (initial members: 0)"},
		"late, not recorded: etcd's own fellows":            {printing(unrecorded, fellow(unpublished("a"), unpublished("b"), unpublished("c"))), "found: the other initial members are waiting for this node: MarkDisk{}, StartEtcd{new}"},
		"no size at all":                                    {printing(aList, most(0), registered(0, "a")), "refuse: cannot bootstrap without a cluster size: set --size, or use a discovery provider that reports it"},
		"the fourth waits for the founders":                 {printing(unrecorded, registered(3, "b", "c", "d", "a")), "wait: this node is not an initial member: waiting for a member to respond (initial members: 3)"},
		"a list that lacks this node":                       {printing(aList, registered(3, "b", "c", "d")), "wait: waiting for discovery to list this machine: check --peers and --host"},
		"a list that names this node otherwise":             {printing(aList, func(o *Print) { o.Name = "z" }), "refuse: discovery lists this machine under another name: check --name (a, not z)"},
		"late, the others wait":                             {printing(fellow(unpublished("a"), unpublished("b"), unpublished("c"))), "found: the other initial members are waiting for this node: MarkDisk{}, StartEtcd{new}"},
		"late, on a lost disk":                              {printing(fellow(unpublished("a"), unpublished("b"), unpublished("c")), marked(MarkOther)), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"late, but it has run: lost":                        {printing(fellow(voters("a", "b", "c")...)), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"a cluster without a quorum, of others":             {printing(fellow(voters("b", "c", "d")...)), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"the second voter, after its entry":                 {printing(marked(MarkOurs), lone(unstarted(voter("a")))), "join: joining as the second voter, which the first needs for quorum: StartEtcd{existing}"},
		"the second voter, prepared":                        {printing(justAsks, byStrategy(cluster.JoinPrepared), lone(unstarted(voter("a")))), "join: joining as the second voter, which the first needs for quorum: StartEtcd{existing}"},
		"the second voter, prepared, its mark unread":       {printing(justAsks, byStrategy(cluster.JoinPrepared), marked(""), lone(unstarted(voter("a")))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"the second voter, an entry of another disk":        {printing(marked(MarkOther), lone(unstarted(voter("a")))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"the second voter, an entry of nobody knows whose":  {printing(lone(unstarted(voter("a")))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"the second voter, it has run":                      {printing(marked(MarkOurs), lone(unpublished("a"))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"the second voter, only a peer port answers":        {printing(marked(MarkOurs), fellow(voter("b"), unstarted(voter("a")))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"the second voter, another answer does not list it": {printing(marked(MarkOurs), lone(unstarted(voter("a"))), also(voter("b"))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"the second voter, beside a learner":                {printing(marked(MarkOurs), lone(unstarted(voter("a")), learner("c"))), "join: joining as the second voter, which the first needs for quorum: StartEtcd{existing}"},
		"a learner's entry needs a quorum":                  {printing(marked(MarkOurs), lone(unstarted(learner("a")), voter("c"))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"the third voter's entry needs a quorum":            {printing(marked(MarkOurs), lone(unstarted(voter("a")), voter("c"))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"late, a quorum of the others serves":               {printing(quorum(plus(voters("b", "c"), unpublished("a")), "b", "c")), "join: the cluster has an unstarted member for this node: MarkDisk{}, StartEtcd{existing}"},

		"resumes":                        {printing(onData), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"resumes without the source":     {printing(onData, func(o *Print) { o.View = cluster.Unknown[cluster.View]() }), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"resumes without a quorum":       {printing(onData, answers(7)), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"resumes in its cluster":         {printing(onData, quorum(voters("a", "b", "c"), "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"the data is of another cluster": {printing(onData, answers(8)), "refuse: the data directory belongs to another cluster than the one responding: move it away (7, not 8)"},
		"removed meanwhile":              {printing(onData, quorum(voters("b", "c"), "b", "c")), "refuse: this member was removed from its cluster: move the data directory away (member a)"},
		"moved":                          {printing(onData, func(o *Print) { o.PeerURL = at("z") }, quorum(voters("a", "b", "c"), "b", "c")), "update: this member is registered under another peer URL (http://a:2380): UpdateMember{a http://z:2380}"},
		"has TLS now":                    {printing(onData, func(o *Print) { o.PeerURL = withTLS(at("a")) }, quorum(voters("a", "b", "c"), "b", "c")), "update: this member is registered under another peer URL (http://a:2380): UpdateMember{a https://a:2380}"},
		"moved, only asks":               {printing(onData, justAsks, func(o *Print) { o.PeerURL = at("z") }, quorum(voters("a", "b", "c"), "b", "c")), "wait: this member is registered under another peer URL (with --register: change the peer URL of a to http://z:2380)"},
		"moved to a member's address":    {printing(onData, func(o *Print) { o.PeerURL = at("b") }, quorum(voters("a", "b", "c"), "b", "c")), "refuse: another member has this node's peer URL (b)"},
		"its learner serves":             {printing(onData, quorum(plus(voters("b", "c"), learner("a")), "a", "b", "c")), "promote: this node's etcd is a running learner and can be promoted: PromoteLearner{a}"},
		"its learner has yet to start":   {printing(onData, quorum(plus(voters("b", "c"), learner("a")), "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},

		"brings the registry in step":     {printing(onData, outOfStep, quorum(voters("a", "b", "c"), "b", "c")), "start: starting etcd on the existing data: SyncRegistry{}, StartEtcd{resume}"},
		"before a member goes":            {printing(outOfStep, quorum(voters("b", "c", "d"), "b", "c"), mute("d")), "join: a dead member must be removed first (d): SyncRegistry{}, RemoveMember{d}"},
		"in step only by leave":           {printing(onData, outOfStep, justAsks, quorum(voters("a", "b", "c"), "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"out of step, with nothing to do": {printing(outOfStep, quorum(voters("b", "c", "d"), "b", "c", "d")), "wait: the cluster is full (3 members of 3)"},
		"joins as a learner":              {printing(quorum(voters("b", "c"), "b", "c")), "join: the cluster has room for this node: MarkDisk{}, AddLearner{a}"},
		"joins as a voter":                {printing(asVoter, quorum(voters("b", "c"), "b", "c")), "join: the cluster has room for this node: MarkDisk{}, AddVoter{a}"},
		"would join":                      {printing(justAsks, quorum(voters("b", "c"), "b", "c")), "wait: the cluster has room for this node (with --register: record that this disk has been used; add a as a learner)"},
		"its own entry awaits it":         {printing(marked(MarkOurs), quorum(plus(voters("b", "c"), unstarted(learner("a"))), "b", "c")), "join: the cluster has an unstarted member for this node: StartEtcd{existing}"},
		"its own entry, prepared":         {printing(justAsks, byStrategy(cluster.JoinPrepared), quorum(plus(voters("b", "c"), unstarted(learner("a"))), "b", "c")), "join: the cluster has an unstarted member for this node: StartEtcd{existing}"},
		"no entry is prepared":            {printing(byStrategy(cluster.JoinPrepared), quorum(voters("b", "c"), "b", "c")), "wait: waiting for an operator to add this node with `quorate etcdctl member add` (the join strategy is prepared)"},
		"wiped: its entry goes":           {printing(quorum(voters("a", "b", "c"), "b", "c")), "join: this node's previous member lost its disk and must be removed first (a): RemoveMember{a}"},
		"wiped before it said its name":   {printing(marked(MarkOther), quorum(plus(voters("b", "c"), unpublished("a")), "b", "c")), "join: this node's previous member lost its disk and must be removed first (a): RemoveMember{a}"},
		"wiped, and another is down":      {printing(quorum(voters("a", "b", "c", "d"), "b", "c")), "join: this node's previous member lost its disk and must be removed first (a): RemoveMember{a}"},
		"wiped, and too many are down":    {printing(quorum(voters("a", "b", "c", "d", "e"), "b", "c")), "wait: this node's previous member lost its disk, but removing it would lose quorum (a)"},
		"wiped, prepared":                 {printing(byStrategy(cluster.JoinPrepared), quorum(voters("a", "b", "c"), "b", "c")), "refuse: this node's previous member lost its disk: remove it and add a new member (a)"},
		"empty, and a member serves here": {printing(quorum(voters("a", "b", "c"), "a", "b", "c")), "refuse: the data directory is empty, but a member is serving at this node's address: check --etcd-data-dir (a)"},

		"full":                                    {printing(quorum(voters("b", "c", "d"), "b", "c", "d")), "wait: the cluster is full (3 members of 3)"},
		"no --size: a dead one of five":           {printing(noSize(0), quorum(voters("b", "c", "d", "e", "f"), "b", "c", "d", "e"), mute("f")), "join: a dead member must be removed first (f): RemoveMember{f}"},
		"no --size: it has been removed":          {printing(noSize(5), quorum(voters("b", "c", "d", "e"), "b", "c", "d", "e")), "join: the cluster has room for this node: MarkDisk{}, AddLearner{a}"},
		"no --size: four stay four":               {printing(noSize(0), quorum(voters("b", "c", "d", "e"), "b", "c", "d", "e")), "wait: the cluster is full (4 members of 4)"},
		"--size 3: the fifth stays out":           {printing(func(o *Print) { o.VotersBefore = 5 }, quorum(voters("b", "c", "d", "e"), "b", "c", "d", "e")), "wait: the cluster is full (4 members of 3)"},
		"no upper limit":                          {printing(most(0), quorum(voters("b", "c", "d"), "b", "c", "d")), "join: the cluster has room for this node: MarkDisk{}, AddLearner{a}"},
		"full, add never removes":                 {printing(byStrategy(cluster.JoinAdd), quorum(voters("b", "c", "d"), "b", "c"), mute("d")), "wait: the cluster is full (3 members of 3)"},
		"full, replaces the dead":                 {printing(quorum(voters("b", "c", "d"), "b", "c"), mute("d")), "join: a dead member must be removed first (d): RemoveMember{d}"},
		"full, unwell is not dead":                {printing(quorum(voters("b", "c", "d"), "b", "c")), "wait: the cluster is full (3 members of 3)"},
		"room, replace removes none":              {printing(most(5), quorum(voters("b", "c", "d"), "b", "c"), mute("d")), "wait: waiting for more healthy voters: etcd refuses to add a member until then (2 of 3)"},
		"overfull, one removal makes no room":     {printing(quorum(voters("b", "c", "d", "e", "f"), "b", "c", "d", "e"), mute("f")), "wait: the cluster is full (5 members of 3)"},
		"prune removes with room":                 {printing(most(5), byStrategy(cluster.JoinPrune), quorum(voters("b", "c", "d"), "b", "c"), mute("d")), "join: a dead member must be removed first (d): RemoveMember{d}"},
		"prune removes the first of two":          {printing(most(5), byStrategy(cluster.JoinPrune), quorum(voters("b", "c", "d", "e", "f"), "b", "c", "d"), mute("e", "f")), "join: a dead member must be removed first (e): RemoveMember{e}"},
		"prune minds the quorum":                  {printing(byStrategy(cluster.JoinPrune), quorum(voters("b", "c", "d", "e"), "b"), mute("c", "d", "e")), "wait: cannot remove a dead member: the remaining voters would have no quorum (c)"},
		"prune takes a dead learner too":          {printing(most(5), byStrategy(cluster.JoinPrune), quorum(plus(voters("b", "c"), learner("d")), "b", "c"), mute("d")), "join: a dead member must be removed first (d): RemoveMember{d}"},
		"another joiner's learner stays":          {printing(most(5), byStrategy(cluster.JoinPrune), quorum(plus(voters("b", "c"), unstarted(learner("d"))), "b", "c"), mute("d")), "wait: waiting for another learner to finish joining (http://d:2380)"},
		"another joiner's voter stays":            {printing(asVoter, byStrategy(cluster.JoinPrune), quorum(plus(voters("b", "c"), unstarted(voter("d"))), "b", "c"), mute("d")), "wait: the cluster is full (3 members of 3)"},
		"a founder that has not started stays":    {printing(quorum(plus(voters("b", "c"), unpublished("d")), "b", "c"), mute("d")), "wait: the cluster is full (3 members of 3)"},
		"a lone voter grows":                      {printing(asVoter, quorum(voters("b"), "b")), "join: the cluster has room for this node: MarkDisk{}, AddVoter{a}"},
		"a list that lacks the newcomer":          {printing(aList, registered(3, "b", "c"), quorum(voters("b", "c"), "b", "c")), "join: the cluster has room for this node: MarkDisk{}, AddLearner{a}"},
		"a file that lacks the newcomer":          {printing(aList, registered(3, "b", "c"), func(o *Print) { v := o.View.Value(); v.Authoritative = true; o.View = cluster.Known(v) }, quorum(voters("b", "c"), "b", "c")), "wait: waiting for discovery to list this machine: check --peers and --host"},
		"its entry waits, the mark is unread":     {printing(marked(""), quorum(plus(voters("b", "c"), unstarted(learner("a"))), "b", "c")), "wait: waiting to read whether this node has started before on another disk"},
		"late, into a larger cluster":             {printing(fellow(unpublished("a"), unpublished("b"), unpublished("c"), voter("d"))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"the machine is being terminated":         {printing(func(o *Print) { o.View.Value().Peers[0].State = cluster.Terminating }), "wait: this machine is being terminated"},
		"a voter joins beside a learner":          {printing(asVoter, most(5), quorum(plus(voters("b", "c"), learner("d")), "b", "c", "d")), "join: the cluster has room for this node: MarkDisk{}, AddVoter{a}"},
		"replace takes no dead learner":           {printing(most(5), quorum(plus(voters("b", "c"), learner("d")), "b", "c"), mute("d")), "wait: waiting for another learner to finish joining (d)"},
		"prepared, for another disk, only asks":   {printing(justAsks, byStrategy(cluster.JoinPrepared), marked(MarkOther), quorum(plus(voters("b", "c"), unstarted(learner("a"))), "b", "c")), "wait: the cluster has an unstarted member for this node (with --register: record that this disk has been used; start etcd)"},
		"prepared, for another disk":              {printing(byStrategy(cluster.JoinPrepared), marked(MarkOther), quorum(plus(voters("b", "c"), unstarted(learner("a"))), "b", "c")), "join: the cluster has an unstarted member for this node: MarkDisk{}, StartEtcd{existing}"},
		"wiped, and the mark is unread":           {printing(marked(""), quorum(voters("a", "b", "c"), "b", "c")), "join: this node's previous member lost its disk and must be removed first (a): RemoveMember{a}"},
		"a lost learner's entry costs no quorum":  {printing(quorum(plus(voters("b", "c", "d"), learner("a")), "b")), "join: this node's previous member lost its disk and must be removed first (a): RemoveMember{a}"},
		"a list is no registry: unrecorded":       {printing(aList, first, unrecorded), "found: every initial member is discovered and no etcd responds: bootstrapping a new cluster: MarkDisk{}, StartEtcd{new}"},
		"a list is no registry: recorded":         {printing(aList, first, recorded("b", "c")), "found: every initial member is discovered and no etcd responds: bootstrapping a new cluster: MarkDisk{}, StartEtcd{new}"},
		"a list is no registry: unread":           {printing(aList, first, func(o *Print) { o.Founders = cluster.Unknown[[]cluster.Founder]() }), "found: every initial member is discovered and no etcd responds: bootstrapping a new cluster: MarkDisk{}, StartEtcd{new}"},
		"the size given founds by a list":         {printing(aList, first, registered(5, "a", "b", "c")), "found: every initial member is discovered and no etcd responds: bootstrapping a new cluster: MarkDisk{}, StartEtcd{new}"},
		"no limit: the list's size founds":        {printing(aList, first, most(0)), "found: every initial member is discovered and no etcd responds: bootstrapping a new cluster: MarkDisk{}, StartEtcd{new}"},
		"late, and another has started":           {printing(fellow(unpublished("a"), voter("b"), unpublished("c"))), "found: the other initial members are waiting for this node: MarkDisk{}, StartEtcd{new}"},
		"late, of other machines":                 {printing(fellow(unpublished("a"), movedMember("b", "z"), unpublished("c"))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"late, marked before":                     {printing(marked(MarkOurs), fellow(unpublished("a"), unpublished("b"), unpublished("c"))), "found: the other initial members are waiting for this node: StartEtcd{new}"},
		"late, no founder, and no list":           {printing(recorded("b", "c", "d"), answers(7)), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"late, by a list, and nobody waits":       {printing(aList, answers(7)), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"another name at its address":             {printing(func(o *Print) { o.Name = "z" }), "refuse: discovery lists this machine under another name: check --name (a, not z)"},
		"another name, only asks":                 {printing(justAsks, func(o *Print) { o.Name = "z" }), "refuse: discovery lists this machine under another name: check --name (a, not z)"},
		"resumes under another name":              {printing(onData, func(o *Print) { o.Name = "z" }, quorum(voters("a", "b", "c"), "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"resumes, and registers again":            {printing(onData, registered(3, "b", "c"), quorum(voters("a", "b", "c"), "b", "c")), "register: registering this node with the discovery service: RegisterSelf{a}"},
		"resumes unregistered, only asks":         {printing(onData, justAsks, registered(3, "b", "c"), quorum(voters("a", "b", "c"), "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"resumes, and the list lacks it":          {printing(onData, aList, registered(3, "b", "c"), quorum(voters("a", "b", "c"), "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"resumes, and the registry is down":       {printing(onData, func(o *Print) { o.View = cluster.Unknown[cluster.View]() }, quorum(voters("a", "b", "c"), "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"its learner serves, only asks":           {printing(onData, justAsks, quorum(plus(voters("b", "c"), learner("a")), "a", "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"it serves, and votes":                    {printing(onData, quorum(voters("a", "b", "c"), "a", "b", "c")), "start: starting etcd on the existing data: StartEtcd{resume}"},
		"the second voter, another's two lack it": {printing(marked(MarkOurs), lone(unstarted(voter("a"))), also(voter("b"), voter("c"))), "wait: an etcd responds, but its cluster has no quorum (x)"},
		"its own data says that it was removed":   {printing(onData, func(o *Print) { o.Disk.Removed = true }), "refuse: this member was removed from its cluster: move the data directory away (member a)"},
	}
}

// movedMember is one of that name at another address.
func movedMember(name, to string) cluster.Member {
	m := unpublished(name)
	m.PeerURLs = []string{at(to)}
	return m
}

// printStartRows say with which members and token etcd is started, now or after
// the change that is decided.
func printStartRows() map[string]printRow {
	odd := voter("d")
	odd.Name = "my node"
	return map[string]printRow{
		"who registers":    {printing(registered(3, "b", "c")), "a=http://a:2380 t"},
		"who is added":     {printing(quorum(plus(voters("b", "c"), odd), "b", "c", "d"), most(4)), "b=http://b:2380,c=http://c:2380,my node=http://d:2380,a=http://a:2380 "},
		"a dead one goes":  {printing(quorum(plus(voters("b", "c"), odd), "b", "c"), mute("d")), "b=http://b:2380,c=http://c:2380,a=http://a:2380 "},
		"its old one goes": {printing(quorum(voters("a", "b", "c"), "b", "c")), "b=http://b:2380,c=http://c:2380,a=http://a:2380 "},
		"who is promoted":  {printing(onData, quorum(plus(voters("b", "c"), learner("a")), "a", "b", "c")), " "},
		"who has moved":    {printing(onData, quorum([]cluster.Member{voter("b"), voter("c"), movedMember("a", "z")}, "b", "c")), " "},
		"a founder":        {printing(marked(MarkOurs)), "a=http://a:2380,b=http://b:2380,c=http://c:2380 t"},
		"a late founder":   {printing(fellow(unpublished("a"), unpublished("b"), unpublished("c"))), "a=http://a:2380,b=http://b:2380,c=http://c:2380 t"},
		"a joiner":         {printing(marked(MarkOurs), quorum(plus(voters("b", "c"), unstarted(learner("a"))), "b", "c")), "b=http://b:2380,c=http://c:2380,a=http://a:2380 "},
		"a second voter":   {printing(marked(MarkOurs), lone(unstarted(voter("a")))), "b=http://b:2380,a=http://a:2380 "},
		"one that resumes": {printing(onData), " "},
		"one that waits":   {printing(marked(MarkOther)), "nothing"},
	}
}

func askPrintStart(o Print) string {
	d := DecidePrint(o)
	if len(d.Steps) == 0 {
		return "nothing"
	}
	s := o.Ahead(d)
	return s.Initial + " " + s.Token
}

func TestPrintStart(t *testing.T) {
	for name, row := range printStartRows() {
		if got := askPrintStart(row.see); got != row.want {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}

// TestPrintFoundersAgree: whoever asks, in whatever state, prints the same list.
func TestPrintFoundersAgree(t *testing.T) {
	want := "a=http://a:2380,b=http://b:2380,c=http://c:2380"
	for _, name := range []string{"a", "b", "c"} {
		steps := DecidePrint(printing(named(name), registered(3, "a", "b", "c", "d"), marked(MarkOurs))).Steps
		if len(steps) != 1 || steps[0].(StartEtcd).Initial != want || steps[0].(StartEtcd).Token != "t" {
			t.Errorf("%s prints %+v", name, steps)
		}
	}
}
