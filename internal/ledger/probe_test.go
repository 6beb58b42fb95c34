package ledger_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
)

func TestProbe(t *testing.T) {
	stores(t, func(t *testing.T, s *store.Store) {
		for range 10 {
			must(t, ledger.Open(s, name).Probe(t.Context()))
		}
		for what, bad := range map[string]ledger.Store{"careless": careless{s}, "liar": liar{s}} {
			err := ledger.Open(bad, name).Probe(t.Context())
			wantErr(t, what, err, ledger.ErrUnconditional)
			if !strings.Contains(fmt.Sprint(err), "store "+s.String()) {
				t.Errorf("%s: the store is not named: %v", what, err)
			}
		}
		if all, err := s.List(t.Context(), ""); err != nil || len(all) != 0 {
			t.Errorf("probing left %v, %v", all, err)
		}
	})
}

const roundTrip = time.Second

// distant is a store in which every request takes a round trip of a synctest bubble's clock.
// create decides about a create when it arrives.
type distant struct {
	create   func(d *distant, c arrival) error
	objects  sync.Map
	requests atomic.Int64

	mu       sync.Mutex
	keys     map[string]int
	arrivals map[string]int
}

// arrival is one create. Keys, and the creates of each key, are numbered from 0 as they arrive.
// Key 0 is therefore the one that the probe does not race.
type arrival struct {
	key, data      string
	keyNo, arrival int
}

func (d *distant) travel(ctx context.Context) error {
	d.requests.Add(1)
	if err := ctx.Err(); err != nil {
		return err
	}
	time.Sleep(roundTrip)
	return nil
}

func (d *distant) Create(ctx context.Context, key string, data []byte) error {
	if err := d.travel(ctx); err != nil {
		return err
	}
	d.mu.Lock()
	if d.keys == nil {
		d.keys, d.arrivals = map[string]int{}, map[string]int{}
	}
	if d.arrivals[key] == 0 {
		d.keys[key] = len(d.keys)
	}
	c := arrival{key, string(data), d.keys[key], d.arrivals[key]}
	d.arrivals[key]++
	d.mu.Unlock()
	time.Sleep(time.Duration(c.arrival)) // a nanosecond apart, in the order of their numbers
	return d.create(d, c)
}

func (d *distant) Read(ctx context.Context, key string) ([]byte, error) {
	if err := d.travel(ctx); err != nil {
		return nil, err
	}
	if data, ok := d.objects.Load(key); ok {
		return []byte(data.(string)), nil
	}
	return nil, store.ErrNotFound
}

func (d *distant) Delete(ctx context.Context, key string) error {
	err := d.travel(ctx)
	if err == nil {
		d.objects.Delete(key)
	}
	return err
}

func (d *distant) Put(context.Context, string, []byte) error { return errors.ErrUnsupported }
func (d *distant) String() string                            { return "distant" }

func (d *distant) atomically(c arrival) error {
	if _, exists := d.objects.LoadOrStore(c.key, c.data); exists {
		return store.ErrExists
	}
	return nil
}

// racily checks for the object, and stores it a microsecond later.
func (d *distant) racily(c arrival) error {
	if _, exists := d.objects.Load(c.key); exists {
		return store.ErrExists
	}
	time.Sleep(time.Microsecond)
	d.objects.Store(c.key, c.data)
	return nil
}

func (d *distant) wantEmpty(t *testing.T) {
	t.Helper()
	for key := range d.objects.Range {
		t.Errorf("the probe left %s", key)
	}
}

// inRaces applies create to the raced keys. The store handles key 0 correctly.
func inRaces(create func(*distant, arrival) error) func(*distant, arrival) error {
	return func(d *distant, c arrival) error {
		if c.keyNo == 0 {
			return d.atomically(c)
		}
		return create(d, c)
	}
}

// replying replaces one reply to a create, after the store has acted on it.
func replying(create func(*distant, arrival) error, from, to error) func(*distant, arrival) error {
	return func(d *distant, c arrival) error {
		if err := create(d, c); !errors.Is(err, from) {
			return err
		}
		return to
	}
}

func TestProbeRaces(t *testing.T) {
	atomically, racily := (*distant).atomically, (*distant).racily
	failsOnKeysUpTo := func(n int) func(*distant, arrival) error {
		return inRaces(func(d *distant, c arrival) error {
			if c.keyNo <= n {
				return errFault
			}
			return d.atomically(c)
		})
	}
	const several, notTheWinners = "2 simultaneous creates", "not the winner's"
	for what, row := range map[string]struct {
		create   func(*distant, arrival) error
		evidence string // for ErrUnconditional
		fails    bool   // with an ordinary error
	}{
		"atomic":                                {create: atomically},
		"an SDK retries after every lost reply": {create: replying(atomically, nil, store.ErrExists)},
		"the winner's reply is lost":            {create: inRaces(replying(atomically, nil, errFault))},
		"the losers are throttled":              {create: inRaces(replying(atomically, store.ErrExists, errFault))},
		"a minority of the races fail":          {create: failsOnKeysUpTo(3)},

		"half of the races fail":                        {create: failsOnKeysUpTo(4), fails: true},
		"every racer is rejected":                       {create: inRaces(func(*distant, arrival) error { return errFault }), fails: true},
		"every racer's reply is lost":                   {create: inRaces(replying(racily, nil, errFault)), fails: true},
		"every reply is lost":                           {create: replying(atomically, nil, errFault), fails: true},
		"every racer is refused, and nothing is stored": {create: inRaces(func(*distant, arrival) error { return store.ErrExists }), fails: true},

		"checks and then writes": {create: racily, evidence: several},
		"one race has two winners, and all else fails": {evidence: several, create: func(d *distant, c arrival) error {
			if c.keyNo == 5 || c.keyNo == 0 && c.arrival == 0 {
				return d.racily(c)
			}
			return errFault
		}},
		"a refused racer overwrites": {evidence: notTheWinners, create: inRaces(func(d *distant, c arrival) error {
			if _, exists := d.objects.Swap(c.key, c.data); exists {
				return store.ErrExists
			}
			return nil
		})},
		"a racer without a reply overwrites": {evidence: notTheWinners, create: inRaces(func(d *distant, c arrival) error {
			if err := d.racily(c); c.arrival == 0 {
				return err
			}
			return errFault
		})},
		"nobody wins, and the content is torn": {evidence: notTheWinners, create: inRaces(func(d *distant, c arrival) error {
			d.objects.Store(c.key, c.data[:5])
			return store.ErrExists
		})},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, began := &distant{create: row.create}, time.Now()
				err := ledger.Open(d, name).Probe(t.Context())
				if unfit := row.evidence != ""; errors.Is(err, ledger.ErrUnconditional) != unfit || (err != nil) != (unfit || row.fails) {
					t.Fatalf("%v; want evidence %q, ordinary error %t", err, row.evidence, row.fails)
				}
				for _, text := range []string{row.evidence, "store distant", "upgrade"} {
					if row.evidence != "" && !strings.Contains(err.Error(), text) {
						t.Errorf("%q is missing from: %v", text, err)
					}
				}
				if trips := time.Since(began) / roundTrip; trips > 4 {
					t.Errorf("the probe took %d round trips, want at most 4", trips)
				}
				d.wantEmpty(t)
			})
		})
	}
}

// Agents repeat a probe that fails, so a store that is down must not get every racer's request.
func TestProbeSparesAFailingStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &distant{create: func(*distant, arrival) error { return errFault }}
		wantErr(t, "the probe", ledger.Open(d, name).Probe(t.Context()), errFault)
		if n := d.requests.Load(); n != 2 {
			t.Errorf("%d requests, want one create and one delete", n)
		}
	})
}

func TestCancelledProbeLeavesNothing(t *testing.T) {
	for trip := range 2 { // during the first create, and during the races
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(trip)*roundTrip+roundTrip/2)
			defer cancel()
			d := &distant{create: (*distant).atomically}
			wantErr(t, "the probe", ledger.Open(d, name).Probe(ctx), context.DeadlineExceeded)
			d.wantEmpty(t)
		})
	}
}
