package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/tier"
)

// TestProtocol tries every order of the requests with which epoch 1 is claimed, vetoed, ended and
// taken over, on two stores, for each pair of claimants or all three. They decide with WantedClaim, Veto, the
// gate and the permit. Time counts for nothing: a claim has been open for long enough as soon as it
// is read. A node may stop after any request, which is a crash, and the first may also start again.
func TestProtocol(t *testing.T) {
	reached := map[string]bool{}
	for _, claimants := range tier.Pick([]string{"de", "df", "ef"}, []string{"def"}) {
		moves := slices.DeleteFunc(protocolMoves(), func(m protocolMove) bool { return !strings.Contains(claimants, m.needs) })
		t.Logf("%s: %d states", claimants, explore(t, moves, reached))
	}
	for _, want := range []string{"an epoch", "a takeover's epoch", "an overtaken epoch", "a start without its record", "a veto in the store", "a veto in the copy"} {
		if !reached[want] {
			t.Errorf("no order leads to %s", want)
		}
	}
}

// explore visits every state, the nearest first, and returns their number.
func explore(t *testing.T, moves []protocolMove, reached map[string]bool) int {
	type visit struct {
		protocolState
		from, move int
	}
	visits, seen := []visit{{}}, map[protocolState]bool{{}: true}
	next := new(protocolState)
	for i := 0; i < len(visits); i++ {
		visits[i].noteOutcomes(reached)
		for k, move := range moves {
			*next = visits[i].protocolState
			broken := move.do(next)
			if broken == "" && (*next == visits[i].protocolState || seen[*next]) {
				continue
			}
			if broken = cmp.Or(broken, next.broken()); broken != "" {
				path := move.name
				for ; i > 0; i = visits[i].from {
					path = moves[visits[i].move].name + ", " + path
				}
				t.Fatalf("%s, after: %s", broken, path)
			}
			seen[*next], visits = true, append(visits, visit{*next, i, k})
		}
	}
	return len(visits)
}

// protocolState is comparable, so a store's claims are a string: c for a claim, v for a veto, and
// a node's name for its start.
type protocolState struct {
	claims   [2]string
	record   [2]string // the author of epoch 2's bootstrap record
	takeover uint8     // its writes so far: the authorization, the record in store 1, the one in store 0
	// d recovers in store 0 by itself, and e with an operator's authorization. f has followed the takeover.
	nodes     [3]claimant
	restarted bool
}

// claimant is one agent.
type claimant struct {
	read   [2]int8 // the last entry that it knows, plus one; 0: unread
	vetoed [2]int8 // the veto that it remembers
	permit [2]int8 // read, when the gate opened; zero: it has not
	checks uint8   // the requests of its last check so far
}

var claimantNames = [3]string{"d", "e", "f"}

func (s protocolState) kind(store int, n int8) cluster.ClaimKind {
	switch {
	case n <= 0:
		return ""
	case s.claims[store][n-1] == 'c':
		return cluster.ClaimOpen
	case s.claims[store][n-1] == 'v':
		return cluster.ClaimVeto
	}
	return cluster.ClaimStart
}

var allGone = []string{"a", "b", "c"}

func (s protocolState) entry(store int, n int8) cluster.ClaimEntry {
	if n == 0 {
		return cluster.ClaimEntry{}
	}
	kind := s.kind(store, n)
	return cluster.ClaimEntry{Epoch: 1, Number: uint64(n), Nonce: "-1234"[n : n+1], Kind: kind, Gone: allGone, Quorum: kind == cluster.ClaimVeto}
}

func (s protocolState) fence(i, store int, read int8) Fence {
	f := Fence{Veto: s.entry(store, s.nodes[i].vetoed[store]), Silence: time.Hour}
	if read > 0 {
		f.Newest = cluster.Known(s.entry(store, read-1))
	}
	return f
}

// home is the store in which node i would begin the epoch.
func home(i int) int { return i / 2 }

// view is node i's observation. Only the first reaches both stores.
func (s protocolState) view(i int, read [2]int8) Observation {
	o := fresh(as(claimantNames[i]), withCopy)
	o.Nonce, o.Fence = claimantNames[i], s.fence(i, home(i), read[home(i)])
	if o.Copy.Claims = s.fence(i, 1-home(i), read[1-home(i)]); i > 0 {
		and(copyFails, lost("a", "b", "c"))(&o)
	}
	if home(i) == 1 {
		o.Copy.Takeovers, o.Copy.TakenAt = 1, 1
	}
	return o
}

// plans is what the planner says on one view.
type plans struct {
	begin  *WriteCharter // nil: the gate is closed
	claims [2]uint64     // the number of the claim that it wants in each store; 0: none
}

// knowledge is all that a view depends on.
type knowledge struct {
	node   int
	read   [2]int8
	vetoed [2]int8
	last   [2]cluster.ClaimKind
}

var plansByKnowledge = map[knowledge]plans{}

func (s protocolState) plans(i int, read [2]int8) plans {
	k := knowledge{i, read, s.nodes[i].vetoed, [2]cluster.ClaimKind{s.kind(0, read[0]-1), s.kind(1, read[1]-1)}}
	p, known := plansByKnowledge[k]
	if known {
		return p
	}
	o := s.view(i, read)
	if d := Decide(o); hasStep[WriteCharter](d) {
		p.begin = new(d.Steps[0].(WriteCharter))
	}
	for _, store := range []int{home(i), 1 - home(i)} {
		if c, wanted := WantedClaim(o); wanted {
			p.claims[store] = c.Number
		}
		o.Fence, o.Copy.Claims = o.Copy.Claims, o.Fence
	}
	plansByKnowledge[k] = p
	return p
}

// append is create-if-absent.
func (s *protocolState) append(store int, number uint64, kind string) bool {
	free := int(number) == len(s.claims[store])+1
	if free {
		s.claims[store] += kind
	}
	return free
}

func (s *protocolState) readClaims(i, store int) {
	n := &s.nodes[i]
	newest := s.entry(store, int8(len(s.claims[store])))
	f := s.fence(i, store, n.read[store]).AfterRead(cluster.Known(newest), 0, 0, Intent{Claiming: true})
	n.read[store], n.vetoed[store] = int8(newest.Number)+1, int8(f.Veto.Number)
}

// advance takes node i's next request towards the epoch: the gate, each read of the last check, and the start.
func (s *protocolState) advance(i int) (broken string) {
	n := &s.nodes[i]
	if n.permit == [2]int8{} {
		if s.plans(i, n.read).begin != nil {
			n.permit = n.read
		}
		return ""
	}
	step := s.plans(i, n.permit).begin // a veto that it reads ends the step at once
	now := step.Permit
	switch stores := len(now.Claims); {
	case n.checks == 0:
		if stores == 2 && s.takeover >= 2 || home(i) == 0 && s.takeover == 3 {
			now.Takeovers++
		}
	case int(n.checks) <= stores:
		store := home(i) ^ int(n.checks-1)
		s.readClaims(i, store)
		now.Claims = slices.Clone(now.Claims)
		now.Claims[n.checks-1] = s.entry(store, n.read[store]-1)
		if step.Permit.Outdated(now) == "" && n.vetoed[store] > 0 {
			return "the last check passes a veto"
		}
	default:
		n.permit, n.checks = [2]int8{}, 0
		s.append(home(i), step.Permit.Start(step.Charter).Number, claimantNames[i])
		return ""
	}
	if n.checks++; step.Permit.Outdated(now) != "" {
		n.permit, n.checks = [2]int8{}, 0
	}
	return ""
}

type protocolMove struct {
	name  string
	needs string // the claimant without which it plays no part; "": none
	do    func(*protocolState) (broken string)
}

// maxEntries allows a claim, a veto, another claim, and its answer.
const maxEntries = 4

func protocolMoves() (moves []protocolMove) {
	add := func(name, needs string, do func(*protocolState)) {
		moves = append(moves, protocolMove{name, needs, func(s *protocolState) string { do(s); return "" }})
	}
	for i, name := range claimantNames {
		exists := func(s *protocolState) bool { return home(i) == 0 || s.takeover >= 2 }
		for _, store := range [][]int{{0, 1}, {0}, {1}}[i] {
			add(fmt.Sprint(name, "-reads-", store), name, func(s *protocolState) {
				if exists(s) && s.nodes[i].permit == [2]int8{} {
					s.readClaims(i, store)
				}
			})
			add(fmt.Sprint(name, "-claims-", store), name, func(s *protocolState) {
				if number := s.plans(i, s.nodes[i].read).claims[store]; number < maxEntries {
					s.append(store, number, "c")
				}
			})
		}
		moves = append(moves, protocolMove{name + "-advances", name, func(s *protocolState) string { return s.advance(i) }})
	}
	add("d-restarts", "d", func(s *protocolState) {
		if !s.restarted {
			s.nodes[0], s.restarted = claimant{vetoed: s.nodes[0].vetoed}, true
		}
	})
	add("operator-takes-over", "f", func(s *protocolState) { s.takeover = min(s.takeover+1, 3) })
	member := leftover(following)
	for store := range 2 {
		// A veto of an entry that is no longer the last finds its number taken, so it needs no move.
		add(fmt.Sprint("member-vetoes-", store), "", func(s *protocolState) {
			if v, objects := Veto(member, s.entry(store, int8(len(s.claims[store]))), true); objects {
				s.append(store, v.Number, "v")
			}
		})
		add(fmt.Sprint("reader-completes-", store), "", func(s *protocolState) {
			if author := s.starter(store); s.record[store] == "" {
				s.record[store] = author
			}
		})
	}
	return moves
}

// starter returns the author of the first start in a store, or "".
func (s protocolState) starter(store int) string {
	for _, kind := range s.claims[store] {
		if kind != 'c' && kind != 'v' {
			return string(kind)
		}
	}
	return ""
}

func (s protocolState) broken() string {
	var places []cluster.Place
	for store, claims := range s.claims {
		author := s.starter(store)
		if author == "" {
			continue
		}
		i := slices.Index(claimantNames[:], author)
		switch {
		case claims[len(claims)-1:] != author:
			return "an entry follows a start"
		case len(claims) < 2 || claims[len(claims)-2] != 'c':
			return "a start does not follow an open claim"
		case s.record[store] != "" && s.record[store] != author:
			return "the bootstrap record is not the start's"
		case s.nodes[i].vetoed[store] > 0:
			return "a node starts after it has seen a veto"
		}
		places = append(places, protocolState{claims: [2]string{"c", "c"}}.plans(i, [2]int8{2, 2}).begin.Charter.Place())
	}
	if len(places) == 2 && places[0].Compare(places[1]) != cluster.Overtaken {
		return "two epochs begin, and the takeover's does not end the other"
	}
	return ""
}

func (s protocolState) noteOutcomes(reached map[string]bool) {
	note := func(outcome string, holds bool) {
		if holds {
			reached[outcome] = true
		}
	}
	note("an epoch", s.record[0] == "d")
	note("a takeover's epoch", s.record[1] != "")
	note("an overtaken epoch", s.record[0] != "" && s.record[1] != "")
	note("a start without its record", s.starter(0) != s.record[0])
	note("a veto in the store", s.nodes[0].vetoed[0] > 0)
	note("a veto in the copy", s.nodes[0].vetoed[1] > 0)
}
