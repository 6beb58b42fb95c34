// Package keys gives every region of a stack the same keys, as the files of `quorate keygen`.
//
// It only ever creates a file that is absent. A new secret counts once the first region holds it, and
// its public file is derived from the secret that is there. So deployments that die at any point, or
// that run at the same time, end with one set whose files belong together.
package keys

import (
	"context"
	"fmt"
	"strings"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/pki"
)

// Place is one path in one region's Parameter Store.
type Place interface {
	fmt.Stringer
	// Read returns the files that exist, by name. One that cannot be read is an error.
	Read(ctx context.Context, names ...string) (map[string]string, error)
	// Create stores a file unless it exists, and returns what is there afterwards.
	Create(ctx context.Context, name, value string) (string, error)
}

// CAs are the pairs of `quorate tls init`.
var CAs = []seal.Pair{ca("ca"), ca("peer-ca")}

func ca(name string) seal.Pair {
	return seal.Pair{Secret: name + ".key", Public: name + ".crt", New: pki.NewKey,
		Derive: func(key []byte) ([]byte, error) { return pki.SelfSign(name, key) }}
}

// Need is one kind of key that a stack reads.
type Need struct {
	Pairs  []seal.Pair
	UsedBy string // what depends on these very keys, so that no others will do; empty if nothing does yet
}

// Set is the keys of a stack, as they were found.
type Set struct {
	places []Place
	pairs  []seal.Pair
	held   []map[string]string // in each place
	values map[string]string   // in any place
}

// Find reads all places, and changes nothing. It refuses keys that Complete could not make whole.
func Find(ctx context.Context, places []Place, needs []Need) (*Set, error) {
	s := &Set{places: places, values: map[string]string{}}
	var names []string
	for _, need := range needs {
		for _, pair := range need.Pairs {
			s.pairs, names = append(s.pairs, pair), append(names, pair.Secret, pair.Public)
		}
	}
	if len(names) == 0 {
		return s, nil
	}
	for _, place := range places {
		held, err := place.Read(ctx, names...)
		if err != nil {
			return nil, err
		}
		s.held = append(s.held, held)
		for name, value := range held {
			if err := s.agree(place, name, value); err != nil {
				return nil, input.Bad(err)
			}
		}
	}
	for _, need := range needs {
		if err := s.refuseLost(need); err != nil {
			return nil, input.Bad(err)
		}
	}
	return s, nil
}

// File returns a file that some place has, or "".
func (s *Set) File(name string) string { return s.values[name] }

// agree notes a file's value. The AWS CLI adds a newline to a copy.
func (s *Set) agree(place Place, name, value string) error {
	if other, found := s.values[name]; found && strings.TrimSpace(other) != strings.TrimSpace(value) {
		return fmt.Errorf("keys: %s in %s differs from another region's, and a key is never overwritten; "+
			"keep a copy of both, delete the one that this cluster does not use, and deploy again", name, place)
	}
	s.values[name] = value
	return nil
}

// refuseLost refuses to replace a file that once existed.
func (s *Set) refuseLost(need Need) error {
	for _, pair := range need.Pairs {
		hasSecret, hasPublic := s.values[pair.Secret] != "", s.values[pair.Public] != ""
		var lost, why string
		switch {
		case need.UsedBy != "" && !hasSecret:
			lost, why = pair.Secret, need.UsedBy+" depend on it"
		case need.UsedBy != "" && !hasPublic:
			lost, why = pair.Public, need.UsedBy+" depend on it"
		case hasPublic && !hasSecret:
			lost, why = pair.Secret, pair.Public+" there shows that it existed"
		default:
			continue
		}
		return fmt.Errorf("keys: %s lacks %s, and no new one is made, because %s.\n"+
			"Put your copy there, as `quorate manual aws#bring-your-own-keys` shows. If the keys are in another path, give --keys, or --tls and --backup-keys",
			s.places[0], lost, why)
	}
	return nil
}

// Complete creates what is missing, and reports each file that a place has gained.
func (s *Set) Complete(ctx context.Context, gained func(place Place, name string)) error {
	for _, pair := range s.pairs {
		if err := s.spread(ctx, pair.Secret, pair.New, gained); err != nil {
			return err
		}
		derive := func() ([]byte, error) { return pair.Derive([]byte(s.values[pair.Secret])) }
		if err := s.spread(ctx, pair.Public, derive, gained); err != nil {
			return err
		}
	}
	return nil
}

// spread gives every place one file, which it generates if no place has it.
func (s *Set) spread(ctx context.Context, name string, generate func() ([]byte, error), gained func(Place, string)) error {
	for i, place := range s.places {
		if s.held[i][name] != "" {
			continue
		}
		value := s.values[name]
		if value == "" {
			fresh, err := generate()
			if err != nil {
				return fmt.Errorf("generating %s for %s: %w", name, place, err)
			}
			value = string(fresh)
		}
		stored, err := place.Create(ctx, name, value)
		if err != nil {
			return err
		}
		if err := s.agree(place, name, stored); err != nil {
			return err
		}
		gained(place, name)
	}
	return nil
}
