// Package aws is the peers source on AWS: an Auto Scaling group, or all
// instances with a tag, in one region or several.
//
//	aws-asg://NAME?region=eu-central-1&address=private|public|ipv6&every=10s
//	aws-asg://?regions=eu-central-1,eu-west-1        # NAME: this machine's own group's
//	aws-tag://KEY=VALUE?…                            # VALUE empty: this machine's own
//
// It is authoritative: AWS says which machines there are and what becomes of
// them. So every doubt about an answer is an error, which means unknown, and
// never a shorter group: a region that does not answer, an empty answer, an
// instance that one API lists and the other does not know. An instance that has
// left its group, or lost its tag, is asked for by its id: it is gone only once
// it has been terminated, and the view then names it if it was asked about.
// TolerateOutages makes one exception: a view that proves
// nothing, for as long as only some of the regions answer.
//
// The calls are autoscaling:DescribeAutoScalingGroups and
// DescribeAutoScalingInstances, and ec2:DescribeInstances.
package aws

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	machine "github.com/quorate/quorate/internal/aws"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/peers/pace"
	"github.com/quorate/quorate/internal/sys/slice"
)

// slow is how long a look may take while the last one stands; lookLimit bounds it. An API
// that throttles its callers, or is busy, answers late, and one that is given up each
// time never does.
const (
	slow      = 15 * time.Second
	lookLimit = 2*slow - time.Second
)

// Patience is for how long a caller should believe the last view while it waits for this
// one.
func (s *Source) Patience() time.Duration { return slow }

// Source asks AWS at most each at.every, and says the same in between. Safe
// for concurrent use.
type Source struct {
	at       place
	ports    entry.Ports
	pageSize int32 // of the lists that AWS sends; 0: its own choice

	held    *pace.Source       // it runs one look at a time, which alone uses what follows
	clients map[string]clients // by region
	own     string             // the value that at leaves to this machine, once found
	outages *outages           // nil: a region that fails fails the look

	seeing sync.Mutex // guards what follows
	seen   map[string]sighting
	asked  []string // the names of the last Ask
}

// Refresh makes the next View ask AWS: something may have happened.
func (s *Source) Refresh() { s.held.Expire() }

// View is the last answer, or a new one when that is old. The error of a failed
// look stands as long as an answer would: nobody is served what was true before.
func (s *Source) View(ctx context.Context) (cluster.View, error) {
	view, err := s.held.View(ctx)
	if err == nil {
		view.Terminated = s.terminated()
	}
	return view, err
}

func (s *Source) look(ctx context.Context) (cluster.View, error) {
	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	answers, err := s.ask(ctx)
	if err != nil {
		return cluster.View{}, fmt.Errorf("asking AWS for %s: %w", s.at, err)
	}
	view, err := read(s.at, answers)
	if err != nil {
		return cluster.View{}, fmt.Errorf("asking AWS for %s: %w", s.at, err)
	}
	view.Site = site(s.at.key, s.at.value+s.own, answers)
	view.Peers = slice.Map(view.Peers, s.ports.Fill)
	if err := check(view); err != nil {
		return cluster.View{}, fmt.Errorf("asking AWS for %s: %w", s.at, err)
	}
	if view.Left, err = s.left(ctx, answers, view); err != nil {
		return cluster.View{}, fmt.Errorf("asking AWS for %s: %w", s.at, err)
	}
	return view, nil
}

func check(view cluster.View) error {
	return errors.Join(append([]error{entry.Unique(view.Peers)}, slice.Map(view.Peers, entry.Check)...)...)
}

// Self is this machine as the source calls it: by its instance id, at the
// wanted address. It asks the machine's own metadata, within two seconds.
func (s *Source) Self(ctx context.Context) (cluster.Peer, error) {
	me, err := identity(ctx)
	if err != nil {
		return cluster.Peer{}, err
	}
	if len(s.at.regions) > 0 && !slices.Contains(s.at.regions, me.Region) {
		return cluster.Peer{}, fmt.Errorf("this machine is in %s, which is not among the regions %v", me.Region, s.at.regions)
	}
	host := map[string]string{"private": me.PrivateIPv4, "public": me.PublicIPv4, "ipv6": me.IPv6}[s.at.address]
	if host == "" {
		return cluster.Peer{}, fmt.Errorf("this machine has no %s address", s.at.address)
	}
	return s.ports.Fill(cluster.Peer{ID: me.InstanceID, Name: me.InstanceID, Host: host, Zone: me.Zone, Region: me.Region,
		State: cluster.Running, Launched: me.Launched}), nil
}

func identity(ctx context.Context) (machine.Identity, error) {
	metadata, err := machine.OpenMetadata()
	if err != nil {
		return machine.Identity{}, err
	}
	return metadata.Identity(ctx)
}
