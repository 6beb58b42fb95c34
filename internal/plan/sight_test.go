package plan

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func sightTables() []table { return []table{{sightRows(), askSight}, {outlookRows(), askOutlook}} }

func TestSight(t *testing.T)        { checkAs(t, sightRows(), askSight) }
func TestClaimOutlook(t *testing.T) { checkAs(t, outlookRows(), askOutlook) }

func askSight(o Observation) string {
	s, reached := o.Sight.After(o)
	text := fmt.Sprintf("stranger=%t reached=%t", s.Stranger, reached)
	if !s.LostAt.IsZero() {
		text += fmt.Sprint(" lost ", o.Now.Sub(s.LostAt))
	}
	if Report(o, Decision{}).Stranger {
		text += " tells"
	}
	return text
}

func sightRows() map[string]row {
	const unchanged, found, flagged = "stranger=false reached=false", "stranger=false reached=true", "stranger=true reached=false"
	alive := leads("b", voters("a", "b", "c")...)
	unlisted := func(d time.Duration) opt { return func(o *Observation) { o.Sight.UnlistedAt = noon.Add(-d) } }
	standby := func(opts ...opt) Observation { return fresh(alive, unlisted(unlistedFor), and(opts...)) }
	leaving := func(state cluster.PeerState) opt {
		return and(left("a", "b"), view(func(v *cluster.View) { v.Left[0].State, v.Left[1].State = state, state }))
	}
	return map[string]row{
		"a standby":                     {standby(), flagged},
		"the reports may be old":        {standby(unlisted(unlistedFor - 1)), unchanged},
		"it has only just seen that":    {fresh(alive), unchanged},
		"it stays one":                  {fresh(alive, stranger), flagged + " tells"},
		"also without a quorum":         {fresh(stranger, missesFor(time.Second)), flagged + " lost 1s tells"},
		"the list calls them gone":      {standby(terminatedABC), flagged},
		"a minority is listed":          {standby(peers("a", "d")), flagged},
		"a quorum is listed":            {standby(peers("a", "b", "d"), stranger), found + " tells"},
		"learners do not count":         {standby(peers("a", "b", "d"), checkpoint(learner("a"), voter("b"), voter("c"))), flagged},
		"they are being terminated":     {standby(leaving(cluster.Terminating)), found},
		"they are of another group":     {standby(leaving(cluster.Running)), flagged},
		"others are being terminated":   {standby(leaving(cluster.Terminating), checkpoint(voters("x", "y", "z")...)), flagged},
		"the provider is down":          {standby(sourceDown), unchanged},
		"the ledger is unread":          {standby(unknownCharter), unchanged},
		"no member is known":            {standby(checkpoint(), charter(1)), unchanged},
		"another cluster has quorum":    {standby(diskAt("b", func(d *cluster.Disk) { d.Stamp.Charter.Nonce = "x" })), unchanged},
		"a member that is not listed":   {house3(peers("a")), found},
		"the quorum has just been lost": {fresh(), unchanged + " lost 0s"},
		"a vetoed node":                 {fresh(wasVetoed(vetoBy("b", true))), unchanged + " lost 0s tells"},
		"vetoed in the copy":            {fresh(withCopy, inCopy(wasVetoed(vetoBy("b", true)))), unchanged + " lost 0s tells"},
	}
}

func askOutlook(o Observation) string {
	s := AtStake(o, cluster.Verdict{Lost: []string{"b", "c"}})
	return fmt.Sprint(s.Deaf, " ", s.Wait)
}

func outlookRows() map[string]row {
	return map[string]row{
		"no claim yet":       {leftover(noClaim), "[] 30s"},
		"a young claim":      {leftover(openFor(10 * time.Second)), "[] 20s"},
		"an old claim":       {leftover(), "[] 0s"},
		"an earlier release": {leftover(answeringClaims("c")), "[b] 0s"},
		"no store":           {leftover(noStore, noClaim, answeringClaims()), "[] 0s"},
	}
}
