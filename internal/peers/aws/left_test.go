//go:build integration

package aws

import (
	"reflect"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling"
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	ec2types "github.com/aws/aws-sdk-go-v2/service/ec2/types"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/awsproxy"
)

// leaves wants the view to show these as having left, and as existing.
func (r rig) leaves(s *Source, ids ...string) {
	r.Helper()
	v := r.view(s)
	var left []string
	for _, p := range v.Left {
		left = append(left, p.Name)
		if _, in := v.Peer(p.Name); in || p.Host == "" || p.PeerPort != 2380 || !v.Authoritative {
			r.Errorf("%+v of %+v", p, v)
		}
	}
	slices.Sort(left)
	if !reflect.DeepEqual(left, slices.Sorted(slices.Values(ids))) {
		r.Errorf("left are %v, want %v", left, ids)
	}
}

// ends wants the view to report exactly these machines as terminated.
func (r rig) ends(s *Source, ids ...string) {
	r.Helper()
	if got := r.view(s).Terminated; !slices.Equal(got, ids) {
		r.Errorf("terminated are %v, want %v", got, ids)
	}
}

func (r rig) detach(region, group string, ids ...string) {
	r.Helper()
	if _, err := r.groups(region).DetachInstances(r.Context(), &autoscaling.DetachInstancesInput{AutoScalingGroupName: &group,
		InstanceIds: ids, ShouldDecrementDesiredCapacity: aws.Bool(false)}); err != nil {
		r.Fatal(err)
	}
}

// Who takes machines out of their group means to keep them.
func detachedIsNotGone(r rig) {
	ids := r.Group(home, "g", 3)
	r.Group(abroad, "g", 1)
	s := r.source("aws-asg://g?regions=us-east-1,eu-west-1")
	r.leaves(s)
	r.detach(home, "g", ids[1:]...)
	r.leaves(s, ids[1:]...)
	if _, err := r.ec2(home).StopInstances(r.Context(), &ec2.StopInstancesInput{InstanceIds: ids[1:2]}); err != nil {
		r.Fatal(err)
	}
	r.leaves(s, ids[1:]...)
	r.terminate(home, ids[1])
	r.leaves(s, ids[2])
	r.Inject("DescribeInstances", awsproxy.Throttled)
	r.unknown(s, "Throttling")
	r.Heal()
	r.terminate(home, ids[2])
	r.leaves(s)
}

// A tag that has been taken off says as little of the disk.
func untaggedIsNotGone(r rig) {
	ids := r.launch(home, "etcd", "c", 3)
	s := r.source("aws-tag://etcd=c")
	r.leaves(s)
	if _, err := r.ec2(home).DeleteTags(r.Context(), &ec2.DeleteTagsInput{Resources: ids[:2], Tags: []ec2types.Tag{{Key: aws.String("etcd")}}}); err != nil {
		r.Fatal(err)
	}
	r.leaves(s, ids[:2]...)
	r.terminate(home, ids[0])
	r.leaves(s, ids[1])
}

// A source that has just been opened learns of the members from the agent. An id
// that EC2 does not have is of a machine that ended long ago, unless it was seen
// a moment before.
func askedFor(r rig) {
	ids := r.Group(home, "g", 3)
	r.Group(abroad, "g", 1)
	r.detach(home, "g", ids[0])
	s := r.source("aws-asg://g?regions=us-east-1,eu-west-1")
	r.leaves(s)
	const denied = "i-0123456789abcdef0"
	s.Ask([]string{ids[0], ids[1], denied, "node-1"})
	r.leaves(s, ids[0])
	s.seen[denied] = sighting{peer: cluster.Peer{ID: denied, Name: denied, Host: "10.0.0.9"}, at: time.Now()}
	r.leaves(s, ids[0], denied)
	s.seen[denied] = sighting{at: time.Now().Add(-deniable)}
	r.leaves(s, ids[0])
	r.ends(s) // neither a detached machine nor a denied id
	r.terminate(home, ids[0])
	r.ends(s, ids[0])
	s.Ask(ids[1:])
	r.ends(s) // it is no member any more

	opened := r.source("aws-asg://g?regions=us-east-1,eu-west-1")
	opened.Ask(ids)
	r.ends(opened, ids[0])
}

// A group that was scaled to zero overnight: EC2 no longer describes the last members,
// and does not deny them either.
func terminatedLongAgo(r rig) {
	ids := r.Group(home, "g", 3)
	r.Group(abroad, "g", 1)
	r.terminate(home, ids[0])
	r.Forget(ids[0])
	r.detach(home, "g", ids[1])
	r.Forget(ids[1]) // by a fault: it exists
	s := r.source("aws-asg://g?regions=us-east-1,eu-west-1")
	s.Ask(ids[:2])
	wantLeft := func(why string, want ...string) {
		r.Helper()
		if got := names(cluster.View{Peers: r.view(s).Left}); !slices.Equal(got, want) {
			r.Fatalf("%s: left are %v, want %v", why, got, want)
		}
	}
	age := func(id string, d time.Duration) {
		was := s.seen[id]
		was.omitted = time.Now().Add(-d)
		s.seen[id] = was
	}
	wantLeft("omitted once", ids[:2]...)
	age(ids[0], omissionLasts)
	wantLeft("time alone proves nothing", ids[:2]...)
	age(ids[1], -time.Hour) // however slow this test runs
	wantLeft("only the first was omitted for long", ids[1])
	r.ends(s) // it is gone, but EC2 has not said so

	age(ids[1], omissionLasts)
	r.Remember(ids[1])
	wantLeft("described again", ids[1])
	r.Forget(ids[1])
	wantLeft("the count starts again", ids[1])

	s.seen[ids[1]] = sighting{at: time.Now(), omissions: omissionsNeeded, omitted: time.Now().Add(-omissionLasts)}
	wantLeft("seen a moment ago, so it may be new", ids[1])
}
