package aws

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/smithy-go"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// sighting is when a view last showed a machine, and as what; zero of one that
// we have only been asked about.
type sighting struct {
	peer  cluster.Peer
	at    time.Time
	ended bool // it is gone, for good: its id is never given again
	// terminated says that EC2 has described it as terminated, and not merely forgotten it.
	terminated bool

	omissions int       // consecutive answers by id that left it out
	omitted   time.Time // when the first of these came
}

// deniable is how long after a machine was seen EC2 may say that there is no
// such id: of a new one not all of EC2 knows yet. A terminated one it still
// tells of for about an hour.
const deniable = 5 * time.Minute

// After that hour, EC2 may answer a request by id with a success that leaves the
// instance out. One such answer may be a fault of EC2's, so it counts as a denial
// only when repeated this often, for this long.
const (
	omissionsNeeded = 3
	omissionLasts   = time.Minute
)

var instanceID = regexp.MustCompile(`^i-[0-9a-f]{8,17}$`)

// Ask has the views from now on say of these machines too what has become of
// them, though no view has ever shown them: a source that has just been opened
// does not know who belonged here before. Names that are no instance ids say
// nothing.
func (s *Source) Ask(names []string) {
	s.seeing.Lock()
	defer s.seeing.Unlock()
	s.asked = slices.Clone(names)
	for _, id := range names {
		if _, known := s.seen[id]; !known && instanceID.MatchString(id) {
			s.seen[id] = sighting{}
			s.Refresh()
		}
	}
}

// terminated returns the machines of the last Ask that EC2 has described as terminated.
func (s *Source) terminated() []string {
	s.seeing.Lock()
	defer s.seeing.Unlock()
	return slice.Where(s.asked, func(id string) bool { return s.seen[id].terminated })
}

// left are the machines that the view lacks and that exist all the same, by
// EC2's word on each: a group forgets an instance that is detached, and a tag is
// soon taken off, but the disk is there until the instance has been terminated.
func (s *Source) left(ctx context.Context, answers []answer, view cluster.View) ([]cluster.Peer, error) {
	missing := s.missing(answers, view)
	if len(missing) == 0 {
		return nil, nil
	}
	if slices.ContainsFunc(answers, func(a answer) bool { return a.stale }) {
		return s.presumed(missing), nil
	}
	regions, err := s.regions(ctx)
	if err != nil {
		return nil, err
	}
	found, denied := map[string]cluster.Peer{}, map[string]int{}
	for _, c := range regions {
		machines, unknown, err := c.exactly(ctx, missing)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.region, err)
		}
		for id, m := range machines {
			found[id] = cluster.Peer{ID: id, Name: id, Host: m.address(s.at.address), Zone: m.zone, Region: c.region, State: stateLeft(m), Launched: m.launched}
		}
		for _, id := range unknown {
			denied[id]++
		}
	}
	return s.settle(missing, found, func(id string) bool { return denied[id] == len(regions) }), nil
}

// presumed are the missing machines as they were last seen. While a region fails, any of
// them may be there, and the other regions' denials prove nothing.
func (s *Source) presumed(missing []string) (left []cluster.Peer) {
	s.seeing.Lock()
	defer s.seeing.Unlock()
	for _, id := range missing {
		left = append(left, s.ports.Fill(cmp.Or(s.seen[id].peer, cluster.Peer{ID: id, Name: id, State: cluster.Running})))
	}
	cluster.SortPeers(left)
	return left
}

func stateLeft(m instance) cluster.PeerState {
	switch {
	case m.state == "terminated":
		return cluster.Terminated
	case m.going():
		return cluster.Terminating
	}
	return cluster.Running
}

// missing are the machines that have been here, or that we are asked about, and
// of which these answers do not tell.
func (s *Source) missing(answers []answer, view cluster.View) (ids []string) {
	s.seeing.Lock()
	defer s.seeing.Unlock()
	for _, p := range view.Peers {
		s.seen[p.ID] = sighting{peer: p, at: time.Now()}
	}
	for id, was := range s.seen {
		_, here := view.Peer(id)
		was.terminated = was.terminated || slices.ContainsFunc(answers, func(a answer) bool { return a.machines[id].state == "terminated" })
		was.ended = was.ended || was.terminated
		s.seen[id] = was
		if !here && !was.ended {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// settle tells those that are gone from those that have only left.
func (s *Source) settle(missing []string, found map[string]cluster.Peer, denied func(id string) bool) (left []cluster.Peer) {
	s.seeing.Lock()
	defer s.seeing.Unlock()
	for _, id := range missing {
		was := s.seen[id]
		p, known := found[id]
		was.count(known)
		forgotten := !known && (denied(id) || was.omissions >= omissionsNeeded && time.Since(was.omitted) >= omissionLasts)
		was.terminated = p.State == cluster.Terminated
		was.ended = was.terminated || forgotten && time.Since(was.at) > deniable
		s.seen[id] = was
		switch {
		case was.ended:
			continue
		case !known:
			p = cmp.Or(was.peer, cluster.Peer{ID: id, Name: id, State: cluster.Running})
		}
		p.Host = cmp.Or(p.Host, was.peer.Host) // a stopped one has no public address
		left = append(left, s.ports.Fill(p))
	}
	cluster.SortPeers(left)
	return left
}

// count records whether an answer by id described the machine.
func (w *sighting) count(described bool) {
	switch {
	case described:
		w.omissions = 0
	case w.omissions == 0:
		w.omissions, w.omitted = 1, time.Now()
	default:
		w.omissions++
	}
}

// exactly are the instances of these ids, and the ids that EC2 says it does not
// have. A filter would not do: what an answer leaves out would seem to be gone.
func (c clients) exactly(ctx context.Context, ids []string) (machines map[string]instance, denied []string, err error) {
	machines = map[string]instance{}
	for some := range slices.Chunk(ids, idsACall) {
		for len(some) > 0 {
			out, err := c.ec2.DescribeInstances(ctx, &ec2.DescribeInstancesInput{InstanceIds: some})
			if err == nil {
				for _, r := range out.Reservations {
					maps.Copy(machines, byID(r.Instances))
				}
				break
			}
			var rest []string // it names those that it does not have, and tells of none
			if api, ok := errors.AsType[smithy.APIError](err); ok && api.ErrorCode() == "InvalidInstanceID.NotFound" {
				rest = slices.DeleteFunc(slices.Clone(some), func(id string) bool { return strings.Contains(api.ErrorMessage(), id) })
			}
			if rest == nil || len(rest) == len(some) {
				return nil, nil, fmt.Errorf("describing instances that are no longer listed: %w", err)
			}
			denied = append(denied, slice.Without(some, rest)...)
			some = rest
		}
	}
	return machines, denied, nil
}
