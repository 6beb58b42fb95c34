package cluster

// Place is where an epoch stands among all epochs. An empty string is unknown and matches
// anything, because records of earlier releases lack some of these.
type Place struct {
	Identity  string // Charter.Identity
	Takeovers uint64 // before it began
	Epoch     Epoch
	Nonce     string // of its bootstrap record
	Previous  string // the nonce of the record before that
}

// Order is what one epoch is to another.
type Order int

// The answers of Place.Compare. Earlier and Overtaken are both the reverse of Later.
const (
	Same    Order = iota
	Earlier       // the other has ended it
	Later
	// Overtaken says that the other followed a later takeover, which did not know of this epoch.
	Overtaken
	// Rival says that both continue the same cluster and neither ends the other, as after a drill
	// on a copy of the store.
	Rival
	AnotherCluster
)

func (o Order) String() string {
	return [...]string{"same", "earlier", "later", "overtaken", "rival", "another cluster"}[o]
}

// Compare returns what p is to q. Takeovers rank above epoch numbers.
func (p Place) Compare(q Place) Order {
	switch {
	case differ(p.Identity, q.Identity):
		return AnotherCluster
	case p.Takeovers > q.Takeovers:
		return Later
	case p.Takeovers < q.Takeovers && p.Epoch >= q.Epoch:
		return Overtaken
	case p.Takeovers < q.Takeovers:
		return Earlier
	case p.Epoch == q.Epoch && differ(p.Nonce, q.Nonce), p.skips(q), q.skips(p):
		return Rival
	case p.Epoch < q.Epoch:
		return Earlier
	case p.Epoch > q.Epoch:
		return Later
	}
	return Same
}

// MayBeOvertaken reports that a takeover lies between p and q, and that q did not directly follow p.
// Compare then says Earlier, although the takeover may have reused p's number for another epoch.
func (p Place) MayBeOvertaken(q Place) bool {
	return p.Takeovers < q.Takeovers && differ(q.Previous, p.Nonce)
}

func differ(a, b string) bool { return a != "" && b != "" && a != b }

// skips reports that p has the next number after q, but followed another record.
func (p Place) skips(q Place) bool { return p.Epoch == q.Epoch+1 && differ(p.Previous, q.Nonce) }

// After reports that the epoch began after a takeover with a higher number than that one.
func (p Place) After(takeover uint64) bool { return p.Takeovers > takeover }

// InSameStore reports that no takeover lies between the beginnings of the two epochs.
func (p Place) InSameStore(q Place) bool { return p.Takeovers == q.Takeovers }

// UnknownIdentity is the identity in a ledger that was rewritten from data without one.
const UnknownIdentity = "not known"

// Place returns the place of the record's epoch. The nonce of a record that only stands in for a
// lost one means nothing.
func (c Charter) Place() Place {
	p := Place{Identity: c.Identity(), Takeovers: c.Takeovers, Epoch: c.Epoch, Nonce: c.Nonce, Previous: c.Previous}
	if c.Seed.Kind == SeedLost {
		p.Nonce = ""
	}
	if p.Identity == UnknownIdentity {
		p.Identity = ""
	}
	return p
}

// Place returns the place of the stamped data.
func (s Stamp) Place() Place {
	p := s.Charter.Place()
	p.Epoch = s.Epoch
	return p
}

// Place returns the place of the later epoch.
func (s Successor) Place() Place {
	return Place{Identity: s.Identity, Takeovers: s.Takeovers, Epoch: s.Epoch, Nonce: s.Nonce, Previous: s.Previous}
}
