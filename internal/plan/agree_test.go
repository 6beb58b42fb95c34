package plan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func agreementTables() []table {
	return []table{{agreedSizeRows(), askAgreedSize}, {agreedSettingRows(), askAgreedSettings}, {agreedRetentionRows(), askAgreedRetention},
		{disagreementRows(), askDisagreement}, {unlistedVoterRows(), askCode}, {ownLimitRows(), askOwnLimits},
		{map[string]row{"a provider without c": {house3(peers("a", "b")), "[a b]"}}, func(o Observation) string { return fmt.Sprint(Report(o, Decision{}).Discovered) }},
		{map[string]row{"all keep every snapshot": {house3(keeps(Retention{}, "b", "c")), "{0 0 0 0 0 0s}"}}, func(o Observation) string { return fmt.Sprint(AgreedRetention(o, Retention{})) }}}
}

func TestAgreement(t *testing.T) {
	for _, x := range agreementTables() {
		checkAs(t, x.rows, x.ask)
	}
}

var ownRules = Retention{Last: 2, Daily: 7}

// withAgreement does to an observation what the agent does.
func withAgreement(o Observation) Observation {
	o.Limits = OwnLimits(o, ownRules)
	o.Settings = AgreedSettings(o)
	return o
}

// configured has other agents report this node's settings, with a change.
func configured(change opt, keep Retention, names ...string) opt {
	return func(o *Observation) {
		other := *o
		change(&other)
		other.Limits = OwnLimits(other, keep)
		told := Report(other, Decision{})
		for _, name := range names {
			says(name, func(r *cluster.Report) { r.Limits, r.SizedByPlatform = told.Limits, told.SizedByPlatform })(o)
		}
	}
}

func runWith(change opt, names ...string) opt { return configured(change, ownRules, names...) }
func keeps(r Retention, names ...string) opt  { return configured(and(), r, names...) }
func manualRecovery(o *Observation)           { o.Settings.AutoRecover = false }
func onlyBacksUp(o *Observation)              { o.Settings.BackupOnly = true }

func askOwnLimits(o Observation) string {
	var all []string
	for _, flag := range []string{limitSize, limitRecovery} {
		if n, has := OwnLimits(o, ownRules)[flag]; has {
			all = append(all, flag+"="+flagValue(flag, n))
		}
	}
	return fmt.Sprint(all, " ", Report(o, Decision{}).SizedByPlatform)
}

func ownLimitRows() map[string]row {
	return map[string]row{
		"no limits":              {house3(size(0), manualRecovery), "[size=0 auto-recover=false] false"},
		"the length of a list":   {house3(auto(5)), "[size=5 auto-recover=true] false"},
		"the provider is down":   {house3(auto(5), sourceDown), "[auto-recover=true] false"},
		"someone else runs etcd": {house3(onlyBacksUp), "[] false"},
	}
}

func askAgreedSize(o Observation) string { return fmt.Sprint(withAgreement(o).Size()) }

func agreedSizeRows() map[string]row {
	asPods := func(o *Observation) { o.Settings.Pods = true }
	inGroup := view(func(v *cluster.View) { v.Peers[0].Group = "g" })
	return map[string]row{
		"the leader's size is stale":          {house3(size(1), runWith(size(3), "b", "c")), "3"},
		"one voter still wants three":         {house3(size(1), runWith(size(1), "b"), runWith(size(3), "c")), "3"},
		"all want one":                        {house3(size(1), runWith(size(1), "b", "c")), "1"},
		"five shrink to the largest size":     {house5(size(1), runWith(size(3), "b", "c", "d", "e")), "3"},
		"a lost voter is still replaced":      {see(keeping(voters("a", "b")...), size(1), runWith(size(3), "b")), "3"},
		"one follower grows nothing":          {house3(runWith(size(3), "b"), runWith(size(5), "c")), "3"},
		"also while the other is not heard":   {house3(silent("b"), runWith(size(5), "c")), "3"},
		"the followers want fewer":            {house3(runWith(size(1), "b", "c")), "3"},
		"the followers have no limit":         {house3(size(1), runWith(size(0), "b", "c")), "3"},
		"the leader has no limit":             {house3(size(0), runWith(size(3), "b", "c")), "0"},
		"a follower keeps its own":            {ring("b", size(1), runWith(size(3), "b", "c")), "1"},
		"a spare has no say":                  {house3(size(1), runWith(size(1), "b", "c"), runWith(size(3), "d")), "1"},
		"nor has a voter that leaves":         {house3(size(1), runWith(size(1), "b"), runWith(size(3), "c"), leaves("c")), "1"},
		"or terminates":                       {house3(size(1), runWith(size(1), "b"), runWith(size(3), "c"), state("c", cluster.Terminating)), "1"},
		"or is off":                           {house3(size(1), runWith(size(1), "b"), silent("c")), "1"},
		"no other agent is heard":             {house3(size(1), silent("b"), silent("c")), "3"},
		"the others are of 0.3.0":             {house3(size(1)), "3"},
		"an automatic size from a stale list": {house3(auto(1), runWith(auto(3), "b", "c")), "3"},
		"the others' provider is down":        {house3(auto(1), runWith(sourceDown, "b", "c")), "1"},
		"a voter without a size has no say":   {house3(size(1), runWith(size(5), "b"), runWith(onlyBacksUp, "c")), "5"},
		"a StatefulSet is scaled down":        {house3(auto(1), asPods, runWith(auto(3), "b", "c")), "1"},
		"a group is scaled down":              {house3(auto(1), inGroup, runWith(auto(3), "b", "c")), "1"},
		"with agents of 0.3.0":                {house3(auto(1), inGroup), "1"},
		"a fixed size in a group":             {house3(size(1), inGroup, runWith(auto(3), "b", "c")), "3"},
		"a group beside fixed sizes":          {house3(runWith(size(3), "b", "c"), auto(1), inGroup), "3"},
	}
}

func askAgreedSettings(o Observation) string {
	s := withAgreement(o).Settings
	return fmt.Sprint(s.DeadAfter, s.LearnerPatience, s.CrashLimit, s.Care.CompactKeep, s.AutoRecover)
}

func agreedSettingRows() map[string]row {
	set := func(wait time.Duration, crashes int, keep time.Duration) opt {
		return func(o *Observation) {
			o.Settings.DeadAfter, o.Settings.LearnerPatience, o.Settings.CrashLimit, o.Settings.Care.CompactKeep = wait, 2*wait, crashes, keep
		}
	}
	hasty := set(time.Second, 1, time.Second)
	return map[string]row{
		"only its own are known":        {house3(hasty), "1s 2s 1 1s true"},
		"another voter is more patient": {house3(hasty, runWith(set(time.Minute, 5, time.Hour), "c")), "1m0s 2m0s 5 1h0m0s true"},
		"another has turned them off":   {house3(hasty, runWith(and(set(time.Second, 0, 0), manualRecovery), "c")), "1s 2s 0 0s false"},
		"a majority still compacts":     {house3(hasty, runWith(keepsAnHour, "b"), runWith(set(time.Second, 1, 0), "c")), "1s 2s 1 1h0m0s true"},
		"another only backs up":         {house3(hasty, runWith(and(set(time.Minute, 0, 0), onlyBacksUp), "c")), "1s 2s 1 1s true"},
		"the stored list is outdated":   {house3(hasty, checkpoint(voter("a")), runWith(manualRecovery, "c")), "1s 2s 1 1s false"},
		"no etcd runs":                  {stoppedThree(hasty, runWith(manualRecovery, "c")), "1s 2s 1 1s false"},
	}
}

func askAgreedRetention(o Observation) string { return fmt.Sprint(AgreedRetention(o, ownRules)) }

func agreedRetentionRows() map[string]row {
	const own, everything = "{2 0 7 0 0 0s}", "{2147483647 0 7 0 0 0s}"
	alone := and(silent("b"), silent("c"))
	return map[string]row{
		"the rules add up":              {house3(keeps(Retention{Last: 10, Hourly: 24}, "b"), keeps(Retention{Weekly: 4, Monthly: 3}, "c")), "{10 24 7 4 3 0s}"},
		"the longest window counts":     {house3(keeps(Retention{Last: 1, Window: time.Hour}, "b"), keeps(ownRules, "c")), "{2 0 7 0 0 1h0m0s}"},
		"one voter deletes nothing":     {house3(keeps(Retention{}, "b")), everything},
		"a majority has the same rules": {house3(keeps(ownRules, "b"), silent("c")), own},
		"the other agents are down":     {house3(alone), everything},
		"the others never had agents":   {house3(alone, storedList(func(c *cluster.Checkpoint) { c.Vetoers = []string{"a"} })), own},
		"backup agents are gone":        {house3(alone, onlyBacksUp), own},
		"or have not been heard yet":    {house3(alone, onlyBacksUp, justStarted), everything},
	}
}

func askDisagreement(o Observation) string {
	text := strings.TrimPrefix(Disagreement(withAgreement(o)), "the voters' settings differ, which can hold back removals and deletions: ")
	return strings.TrimSuffix(text, ". Give every voter the same settings")
}

func discovers(name string, members ...string) opt {
	return says(name, func(r *cluster.Report) {
		for _, m := range members {
			r.Discovered = append(r.Discovered, id(m))
		}
	})
}

func disagreementRows() map[string]row {
	inPods := and(auto(3), func(o *Observation) { o.Settings.Pods = true })
	return map[string]row{
		"all are the same":                    {house3(runWith(and(), "b", "c"), discovers("b", "a", "b", "c")), ""},
		"sizes":                               {house3(size(1), runWith(size(3), "b"), runWith(size(0), "c")), "--size is 1 on a, but 0 on c, 3 on b"},
		"retention":                           {house3(inPods, keeps(Retention{Last: 9, Daily: 7}, "b")), "--backup-keep is 2 on a, but 9 on b"},
		"a duration":                          {house3(runWith(keepsAnHour, "b")), "--compaction-keep is 0s on a, but 1h0m0s on b"},
		"peers files":                         {house3(peers("a", "b"), discovers("b", "c")), "--peers lists c on b, but not on a"},
		"a pod has not seen the new size yet": {house3(inPods, runWith(auto(5), "b")), ""},
		"a follower leaves it to the leader":  {ring("b", runWith(manualRecovery, "c")), ""},
		"a recovery is held back":             {stoppedThree(runWith(manualRecovery, "c")), "--auto-recover is true on a, but false on c"},
		"other differences wait for a quorum": {stoppedThree(runWith(size(1), "c")), ""},
		"an upgrade from 0.3.0":               {house3(), ""},
		"a smaller size during it":            {house3(size(1)), "no voter is removed for --size until a majority's agents confirm it: start or upgrade those on b, c"},
	}
}

func unlistedVoterRows() map[string]row {
	const stays = "steady_state"
	withoutC := and(followA, peers("a", "b"))
	return map[string]row{
		"only the leader's peers file lacks a voter": {house3(withoutC, discovers("b", "c")), stays},
		"that voter's agent is down":                 {house3(withoutC, discovers("b", "c"), silent("c")), stays},
		"a new leader has not probed it yet":         {house3(withoutC, discovers("b", "c"), probe("c", func(_ *Observation, p *Probe) { p.Healthy = false })), "voter_unhealthy"},
		"only its own file still has it":             {house3(withoutC, discovers("b", "a", "b"), discovers("c", "c")), "voter_left_group: DrainMember{c}"},
		"it is dead":                                 {house3(withoutC, discovers("b", "c"), down("c", time.Minute)), "voter_machine_gone: RemoveMember{c}"},
	}
}
