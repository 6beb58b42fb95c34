//go:build integration

package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/testutil/awsproxy"
	"github.com/quorate/quorate/internal/testutil/moto"
	"github.com/quorate/quorate/internal/testutil/tier"
)

const third = "eu-north-1"

// TestThreeRegions is a 2+2+1 cluster that loses a region. The long tier loses each in turn.
func TestThreeRegions(t *testing.T) {
	aloneInOwnProcess(t, func(t *testing.T) {
		f := threeRegions(t)
		f.scenario(t, "a machine is replaced while another region's APIs fail", 5, f.replacesDuringOutage)
		for _, region := range tier.Pick([]string{home}, []string{home, abroad, third}) {
			f.scenario(t, region+" is lost", 5, func() { f.losesRegion(region) })
		}
		f.epochsAre(1)
	})
}

// threeRegions bootstraps in the first and third regions, before the second stack and its bucket exist.
func threeRegions(t testing.TB) *fleet {
	t.Helper()
	f := newFleet(t, networks[0])
	p := f.pair()
	p.Regions = append(p.Regions, third)
	zoneID := f.region(home).zone(zone)
	var given map[string]string
	for _, region := range []string{home, third, abroad} {
		if region == abroad {
			f.voters(90*time.Second, 3)
		}
		made := f.region(region).deploy(p, region, zoneID, given)
		made.args = hurried(made.args)
		for i, a := range made.args { // one moto answers five agents for three regions
			made.args[i] = strings.Replace(a, "&every=2s", "&every=4s", 1)
		}
		f.deploy(region, made)
		given = map[string]string{"Bucket": f.stacks[home].bucket}
	}
	f.voters(90*time.Second, 5)
	f.inService()
	f.oneFounding(3)
	f.published()
	return f
}

// in are the machines of a region.
func (f *fleet) in(region string) []*machine {
	return slices.DeleteFunc(f.running(), func(m *machine) bool { return m.region != region })
}

// replacesDuringOutage: discovery, the lifecycle hooks and DNS work without the third region's
// APIs, and its member stays.
func (f *fleet) replacesDuringOutage() {
	began, victim, unseen := f.settled(), f.in(abroad)[0], f.in(third)[0]
	f.proxy.Inject(third+":*", awsproxy.Denied)
	defer f.proxy.Heal()
	f.proxy.Terminate(abroad, victim.id, false)
	f.gone(victim)
	f.voters(90*time.Second, 5)
	f.inService()
	f.published()
	f.neverBelow(5, began)
	for _, l := range f.since(began) {
		if !slices.Contains(l.voters, unseen.id) {
			f.t.Fatalf("%s was removed while its region's APIs failed: %s", unseen.id, tell(f.since(began)))
		}
	}
}

// losesRegion: the machines and the APIs of a region hang, its bucket too. The others serve on, take
// backups and remove nobody; in the long tier, through a reboot too. Then the region returns with its disks.
func (f *fleet) losesRegion(region string) {
	began, lost := f.settled(), f.in(region)
	f.proxy.Inject(region+":*", awsproxy.Hanging)
	for _, m := range lost {
		m.hang()
	}
	others := slices.DeleteFunc(f.running(), func(m *machine) bool { return m.region == region })
	for _, m := range others {
		eventually(f.t, time.Minute, m.id+" goes on without "+region, func() error { return m.discovers(5) })
	}
	f.writer.flows(f.t)
	if tier.Pick(false, true) {
		f.checkFirewalls(others)
		others[0].reboot()
		eventually(f.t, time.Minute, "a new agent goes on without "+region, func() error { return others[0].discovers(len(others)) })
		f.writer.flows(f.t)
	}
	if region != abroad {
		f.copied(others[0])
	}
	if lists := f.since(began); len(lists) != 1 {
		f.t.Errorf("the members changed while %s was lost: %s", region, tell(lists))
	}
	f.proxy.Heal()
	for _, m := range lost {
		m.reboot()
	}
	f.voters(90*time.Second, 5)
	if lists := f.since(began); len(lists) != 1 {
		f.t.Errorf("the members changed after %s returned: %s", region, tell(lists))
	}
	f.copied(others[0])
}

// discovers says whether the agent has discovered n machines, and has no proof that any is gone.
func (m *machine) discovers(n int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	e, err := m.api().Explain(ctx)
	if v := e.Observation.View; err == nil && (!v.Known() || v.Value().Authoritative || len(v.Value().Peers) != n) {
		err = fmt.Errorf("known: %t, %+v", v.Known(), v.Value())
	}
	return err
}

// checkFirewalls waits until the security group of each machine's region is checked again.
func (f *fleet) checkFirewalls(machines []*machine) {
	f.t.Helper()
	before := len(f.proxy.Calls())
	for _, m := range machines {
		eventually(f.t, time.Minute, "the firewall of "+m.region+" is checked", func() error {
			if !slices.ContainsFunc(f.proxy.Calls()[before:], func(c awsproxy.Call) bool { return c.Action == "DescribeSecurityGroups" && c.Region == m.region }) {
				return errors.New("no call")
			}
			return nil
		})
	}
}

// copied has a machine order a snapshot, and waits until the second region's bucket has it.
func (f *fleet) copied(m *machine) {
	f.t.Helper()
	var taken cluster.Backup
	eventually(f.t, 2*time.Minute, "a snapshot", func() (err error) {
		ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
		defer cancel()
		taken, err = m.api().Backup(ctx, control.BackupRequest{})
		return err
	})
	client := s3.NewFromConfig(moto.Config(f.moto), func(o *s3.Options) { o.UsePathStyle = true })
	eventually(f.t, 2*time.Minute, "the snapshot in the second bucket", func() error {
		_, err := client.HeadObject(f.t.Context(), &s3.HeadObjectInput{Bucket: aws.String(copyBucket), Key: aws.String("fleet/" + taken.Key)})
		return err
	})
}
