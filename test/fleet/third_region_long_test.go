//go:build integration && long

package fleet

import (
	"testing"
	"time"
)

// TestThirdRegionJoins turns 3+2 into 2+2+1 under writes, in the order of `deploy --in-turn`.
func TestThirdRegionJoins(t *testing.T) {
	aloneInOwnProcess(t, func(t *testing.T) {
		f := twoRegions(t)
		f.scenario(t, "from two regions to three", 5, f.addsThirdRegion)
		f.oneFounding(3)
	})
}

// addsThirdRegion takes the new flags from the third stack, whose machine starts last: moto
// cannot roll a group.
func (f *fleet) addsThirdRegion() {
	began, p, c := f.settled(), f.pair(), f.region(third)
	p.Regions = append(p.Regions, third)
	added := c.deploy(p, third, f.stacks[home].zone, map[string]string{"Bucket": f.stacks[home].bucket})
	added.args = with(hurried(added.args), "surge-wait", "5s")
	c.empty(added.group)
	f.deploy(third, added)

	f.proxy.Scale(home, f.group(), 2)
	f.voters(90*time.Second, 4)
	for _, region := range []string{home, abroad} {
		updated := f.stacks[region]
		updated.args = with(added.args, "queue", updated.queue)
		f.deploy(region, updated)
		for _, old := range f.in(region) {
			f.proxy.Surge(region, updated.group)
			f.voters(90*time.Second, 5)
			f.inService()
			f.proxy.Retire(region, updated.group, old.id)
			f.gone(old)
			f.voters(90*time.Second, 4)
		}
	}
	f.proxy.Scale(third, added.group, 1)
	f.voters(90*time.Second, 5)
	f.inService()
	f.neverBelow(4, began)
}
