package restore

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

// named returns members whose hosts have their names. A name in capitals is a learner, and "-" has never started.
func named(names ...string) (all []cluster.Member) {
	for _, name := range names {
		host := strings.ToLower(name)
		all = append(all, cluster.Member{Name: strings.Trim(host, "-"), PeerURLs: []string{"http://" + host + ":2380"}, Learner: host != name})
	}
	return all
}

func TestChooseMembers(t *testing.T) {
	store := func(names ...string) storedCluster {
		return storedCluster{charter: cluster.Charter{Epoch: 1, Seed: cluster.Seed{Kind: cluster.SeedAdopted}},
			list: cluster.Checkpoint{Members: named(names...), Vetoers: []string{"a"}, BackupOnly: []string{"a"}}}
	}
	agent := func(self string, names ...string) Site {
		return Site{Name: self, PeerURL: named(self)[0].PeerURLs[0], Peers: InitialCluster(named(names...))}
	}
	collapsed, managed := store("a"), store("a", "b", "c")
	collapsed.beforeLoss, managed.list.BackupOnly = named("a", "b", "c"), nil
	for story, c := range map[string]struct {
		stored     storedCluster
		site       Site
		name, want string
	}{
		"both agree":                           {store("c", "b", "a"), agent("a", "a", "b", "c"), "", "a b c"},
		"a new machine":                        {store("a", "b", "c"), Site{}, "b", "a b c"},
		"a new machine, whose etcd ran empty":  {store("a", "b", "c"), agent("new", "new"), "b", "a b c"},
		"a learner, and a mistaken member add": {store("a", "B", "-"), agent("a", "a", "b"), "", "a"},
		"the first member came back alone":     {collapsed, agent("a", "a"), "", "a b c"},
		"and the second has its old record":    {collapsed, agent("b", "a", "b", "c"), "", "a b c"},
		"the only member has moved":            {store("a"), agent("new", "new"), "", "new"},
		"the store has no list":                {storedCluster{}, agent("a", "a", "b"), "", "a b"},
		"a stopped agent has missed a change":  {store("a", "b", "d"), agent("a", "a", "b", "c"), "", "list different members"},
		"another cluster's store":              {store("a", "b", "c"), agent("x", "x", "y", "z"), "", "list different members"},
		"nobody has a list":                    {storedCluster{}, Site{}, "a", "neither the store nor"},
		"quorate runs the stored cluster":      {managed, Site{}, "a", "quorate recover"},
	} {
		members, err := chooseMembers(c.stored, c.site, c.name)
		var names []string
		for _, m := range voting(members) {
			names = append(names, m.Name)
		}
		if got := strings.Join(names, " "); err == nil && got != c.want || err != nil && (len(c.want) < 10 || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %q, %v; want %q", story, got, err, c.want)
		}
	}
}

func TestChooseSelf(t *testing.T) {
	three := named("a", "b", "c")
	for story, c := range map[string]struct {
		members                []cluster.Member
		name, own, local, want string
	}{
		"by the record":            {three, "", "http://b:2380", "", "b"},
		"by --name":                {three, "c", "", "", "c"},
		"by the address":           {three, "", "", "//c:", "c"},
		"the only one, renamed":    {named("a"), "new", "", "", "a"},
		"all addresses are local":  {three, "", "", "http", "name: not given"},
		"a command for another":    {three, "c", "http://b:2380", "", "name: this is the data directory of b"},
		"the same, by the address": {three, "c", "", "//b:", "name: this machine has the address of b"},
		"a name that is not there": {three, "x", "", "", `name: "x" is not among`},
	} {
		i, err := chooseSelf(c.members, c.name, []string{c.own}, func(url string) bool { return c.local != "" && strings.Contains(url, c.local) })
		got := c.members[i].Name
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s, want %s", story, got, c.want)
		}
	}
}

func TestMembersWithOneNameStayApart(t *testing.T) {
	members := named("a", "b")
	members[0].Name, members[1].Name = "default", "default"
	if got, want := InitialCluster(voting(members)), "default=http://a:2380,default-2=http://b:2380"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
