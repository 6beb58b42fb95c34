package registry

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/peers/pace"
)

// Protocol reads and writes the keys of one token. Its errors never show the token.
type Protocol interface {
	// List returns the token's size and its registrations. It is polled.
	List(ctx context.Context) (size int, entries []Entry, err error)
	// Read returns everything that Apply depends on.
	Read(ctx context.Context) (State, error)
	// Get returns a key's value, or "" if the key is absent.
	Get(ctx context.Context, key string) (string, error)
	// Create writes a key if it is absent. A key that exists is not an error.
	Create(ctx context.Context, key, value string) error
	Put(ctx context.Context, key, value string) error
	// Apply makes the changes, and records Elsewhere if the state has no initial members.
	// It does not overwrite what another node has written since the state was read.
	Apply(ctx context.Context, state State, changes Changes) error
}

// Keys are a protocol's key names, relative to the token.
type Keys struct {
	Founders     string
	MemberPrefix string
	MarkPrefix   string
}

// State is one reading of a token.
type State struct {
	Entries  []Entry
	Noted    []string // IDs of the registrations that have had a member
	Founders string   // a Record, Elsewhere, or "" if there is none yet
	Version  string   // what the protocol's Apply compares to detect another writer
}

// Source is a peers source in one token's registrations. It is safe for concurrent use.
type Source struct {
	*pace.Source
	protocol Protocol
	keys     Keys
	name     string
	ports    entry.Ports
}

// NewSource polls the protocol at the given interval. The name is for errors.
func NewSource(protocol Protocol, keys Keys, name string, ports entry.Ports, every time.Duration) *Source {
	s := &Source{protocol: protocol, keys: keys, name: name, ports: ports}
	s.Source = pace.New(every, func(ctx context.Context) (cluster.View, error) {
		v, err := s.view(ctx)
		return v, s.wrap("reading", err)
	})
	return s
}

func (s *Source) wrap(doing string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", doing, s.name, err)
}

func (s *Source) view(ctx context.Context) (cluster.View, error) {
	size, entries, err := s.protocol.List(ctx)
	if err != nil {
		return cluster.View{}, err
	}
	v, err := View(entries, size, s.ports)
	if err != nil {
		return cluster.View{}, err
	}
	// After bootstrap, members may change their URLs one at a time.
	if unusable := Founding(entries, s.ports.Scheme); unusable != nil {
		switch record, err := s.protocol.Get(ctx, s.keys.Founders); {
		case err != nil:
			return cluster.View{}, fmt.Errorf("reading the initial members: %w", err)
		case record == "":
			return cluster.View{}, unusable
		}
	}
	return v, nil
}

// Register adds this node. An existing registration of the same name and address keeps its
// place in the order. One of another name that waits at the address is not replaced.
func (s *Source) Register(ctx context.Context, name, peerURL string) error {
	mine := Of(name, peerURL)
	state, err := s.protocol.Read(ctx)
	if err == nil {
		err = Free(state.Entries, state.Noted, mine)
	}
	if err == nil {
		err = s.protocol.Create(ctx, s.keys.MemberPrefix+mine.ID, mine.Value)
	}
	return s.wrap("registering at", err)
}

// Founders returns the recorded initial members, and false if there is no record yet.
// A record without members means that a cluster already runs.
func (s *Source) Founders(ctx context.Context) ([]cluster.Founder, bool, error) {
	record, err := s.protocol.Get(ctx, s.keys.Founders)
	if err != nil || record == "" {
		return nil, false, s.wrap("reading the initial members from", err)
	}
	founders, err := Founders(record)
	return founders, true, err
}

// SetFounders records the initial members. An existing record stays, and is not an error.
func (s *Source) SetFounders(ctx context.Context, founders []cluster.Founder) error {
	return s.wrap("writing the initial members to", s.protocol.Create(ctx, s.keys.Founders, Record(founders)))
}

// Mark returns print mode's marker of the disk that last had a node's identity, or "".
func (s *Source) Mark(ctx context.Context, name, peerURL string) (string, error) {
	mark, err := s.protocol.Get(ctx, s.keys.MarkPrefix+Of(name, peerURL).ID)
	return mark, s.wrap("reading this node's disk marker from", err)
}

// SetMark replaces that marker.
func (s *Source) SetMark(ctx context.Context, name, peerURL, mark string) error {
	return s.wrap("writing this node's disk marker to", s.protocol.Put(ctx, s.keys.MarkPrefix+Of(name, peerURL).ID, mark))
}

// InStep reports whether Sync would change nothing.
func (s *Source) InStep(ctx context.Context, members []cluster.Member) (bool, error) {
	state, changes, err := s.compare(ctx, members)
	return err == nil && upToDate(state, changes), err
}

// Sync makes the registrations match a member list that came from a quorum. Registrations of
// machines that were never members stay, because they may be waiting to join. Afterwards no
// cluster can bootstrap from this token. After a failure, the next call makes the remaining changes.
func (s *Source) Sync(ctx context.Context, members []cluster.Member) error {
	if len(members) == 0 {
		return nil
	}
	state, changes, err := s.compare(ctx, members)
	if err != nil || upToDate(state, changes) {
		return err
	}
	return s.wrap("updating", s.protocol.Apply(ctx, state, changes))
}

func upToDate(state State, changes Changes) bool { return changes.Empty() && state.Founders != "" }

func (s *Source) compare(ctx context.Context, members []cluster.Member) (State, Changes, error) {
	state, err := s.protocol.Read(ctx)
	if err == nil && state.Founders != "" {
		_, err = Founders(state.Founders)
	}
	if err != nil {
		return State{}, Changes{}, s.wrap("reading", err)
	}
	return state, InStep(state.Entries, state.Noted, members), nil
}
