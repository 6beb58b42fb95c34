package doctor

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/store"
)

func stored(s *Store) []Check {
	if s == nil {
		return []Check{{"store", Warn, "none", "without a store there are no backups, and losing all members loses the data"}}
	}
	if s.Kind != nil {
		return []Check{{"store kind", NoGo, s.Name, s.Kind.Error()}}
	}
	cond := unless(s.Create, Check{"store condition", Go, "of several creates of one key, only one succeeds", ""}, s.Name)
	if r := rights("store rights", s); r.Verdict == NoGo { // the test of the condition needs them
		return []Check{r, cond}
	}
	return append([]Check{cond, rights("store rights", s)}, probes("store ", s)...)
}

func probes(prefix string, s *Store) (all []Check) {
	for _, p := range s.Probes {
		c := unless(p.Err, Check{prefix + p.Name, Go, p.Shows, ""}, s.Name)
		if d, ok := errors.AsType[store.Drawback](p.Err); ok {
			c = Check{c.Name, Warn, d.Finding, d.Cost}
		}
		if errors.As(p.Err, new(store.Inconclusive)) || errors.Is(p.Err, context.DeadlineExceeded) {
			c = Check{c.Name, Warn, "not tested", p.Err.Error()}
		}
		if p.Unfinished {
			c = Check{c.Name, Warn, "not tested", "the test did not finish within " + probeLimit.String() + ", so backups will be slow"}
		}
		all = append(all, c)
	}
	return all
}

// rights names the first operation that fails. A get fails if the put has.
func rights(name string, s *Store) Check {
	if s.Access != nil {
		return Check{name, NoGo, s.Name, s.Access.Error()}
	}
	if s.Overwrite != nil {
		return Check{name, NoGo, s.Name, "it forbids overwrites: " + s.Overwrite.Error()}
	}
	for _, r := range []struct {
		verb string
		err  error
	}{{"list", s.List}, {"put", s.Put}, {"get", s.Get}, {"delete", s.Drop}} {
		if r.err != nil {
			return Check{name, NoGo, s.Name, r.verb + ": " + r.err.Error() + "; check the URL, and that the agent may list, put, get and delete there"}
		}
	}
	c := Check{name, Go, fmt.Sprintf("list, get, put, delete; a put takes %s", round(s.Took)), ""}
	if s.Took >= storeSlow {
		c.Verdict, c.Say = Warn, "slow: backups and cluster decisions will be delayed"
	}
	return c
}

// Fault is the first reason why an agent cannot use the store, or nil.
func (s Store) Fault() error {
	if c := FirstCause(stored(&s)); c != nil {
		return errors.New(s.Name + ": " + c.Say)
	}
	return nil
}
