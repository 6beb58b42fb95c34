package control

import (
	"slices"
	"strings"
)

// Finding is one thing that is wrong with a cluster. A status has at most one for each code.
type Finding struct {
	Code Code `json:"code"`
	// Reason is one line for a log. That of the first finding is the status's.
	Reason string `json:"reason"`
	// Summary says what happened, in one sentence. Details are the errors and measurements behind it, a line each.
	Summary string   `json:"summary"`
	Details []string `json:"details,omitempty"`
	// Effect says what that means for the data and for clients.
	Effect string `json:"effect"`
	// Nodes are the nodes that it is about, or that report it.
	Nodes []string `json:"nodes,omitempty"`
}

// sighting is a fault as one node or one field shows it. The sightings of a code make one Finding.
type sighting struct {
	code    Code
	reason  string // empty: there is no fault
	nodes   []string
	details []string
	words   words // zero: those of its code
}

func seen(code Code, reason string, details ...string) sighting {
	return sighting{code: code, reason: reason, details: details}
}

func (g sighting) on(nodes ...string) sighting {
	g.nodes = nodes
	return g
}

func (g sighting) saying(w words) sighting {
	g.words = w
	return g
}

// merge makes one finding of each code, in the order in which the codes first appear.
func (s Status) merge(sightings ...sighting) []Finding {
	var codes []Code
	byCode := map[Code][]sighting{}
	for _, g := range sightings {
		if g.reason == "" {
			continue
		}
		if byCode[g.code] == nil {
			codes = append(codes, g.code)
		}
		byCode[g.code] = append(byCode[g.code], g)
	}
	all := []Finding{}
	for _, code := range codes {
		all = append(all, s.explain(findingOf(byCode[code]), byCode[code][0].words))
	}
	return all
}

// findingOf lists each detail once. One that only some of the finding's nodes have begins with their names.
func findingOf(sightings []sighting) Finding {
	f := Finding{Code: sightings[0].code, Reason: sightings[0].reason}
	having := map[string][]string{}
	for _, g := range sightings {
		f.Nodes = appendNew(f.Nodes, g.nodes...)
		for _, detail := range g.details {
			f.Details, having[detail] = appendNew(f.Details, detail), appendNew(having[detail], g.nodes...)
		}
	}
	for i, detail := range f.Details {
		who := having[detail]
		isOfSome := len(who) > 0 && len(who) < len(f.Nodes)
		beginsWithName := len(who) == 1 && strings.HasPrefix(detail, who[0]+" ")
		if isOfSome && !beginsWithName {
			f.Details[i] = strings.Join(who, ", ") + ": " + detail
		}
	}
	return f
}

// appendNew appends the texts that are neither empty nor in the list.
func appendNew(list []string, texts ...string) []string {
	for _, text := range texts {
		if text != "" && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

// conclude sets the findings, and takes the code and the reason from the first. Any finding degrades a healthy state.
func (s *Status) conclude(state State, all []Finding) {
	s.State, s.Findings = state, all
	if len(all) == 0 {
		return
	}
	s.Code, s.Reason = all[0].Code, all[0].Reason
	if s.State == Healthy {
		s.State = Degraded
	}
}

// Degrade adds a finding as the least urgent, except for failing jobs. It changes nothing if the
// reason is empty, or the status has that code.
func (s *Status) Degrade(code Code, reason string, details ...string) {
	if reason == "" || s.Has(code) {
		return
	}
	all := slices.Clone(s.AllFindings())
	at := len(all)
	if at > 0 && all[at-1].Code == CodeJobFailing {
		at--
	}
	s.conclude(s.State, slices.Insert(all, at, s.merge(seen(code, reason, details...))...))
}

// overrule puts a finding first. It replaces the finding that there is no quorum, which it explains or disproves.
func (s *Status) overrule(state State, g sighting) {
	rest := slices.DeleteFunc(slices.Clone(s.AllFindings()), func(f Finding) bool { return f.Code == g.code || f.Code.IsOutage() })
	s.State = state
	s.conclude(state, append(s.merge(g), rest...))
}

// AllFindings returns Findings. It derives them for an agent of 0.4.0 or earlier, which sends none.
func (s Status) AllFindings() []Finding {
	if s.Findings == nil {
		return s.olderFindings()
	}
	return s.Findings
}

// Find returns the finding with that code.
func (s Status) Find(code Code) (f Finding, found bool) {
	for _, f := range s.AllFindings() {
		if f.Code == code {
			return f, true
		}
	}
	return f, false
}

// Has reports that some finding has that code.
func (s Status) Has(code Code) bool {
	_, found := s.Find(code)
	return found
}

func (s Status) hasOnly(codes ...Code) bool {
	return !slices.ContainsFunc(s.AllFindings(), func(f Finding) bool { return !slices.Contains(codes, f.Code) })
}

// HealthyButForJobs reports that nothing is wrong, except perhaps background jobs. A deployment
// waits for no more: it may bring the setting that repairs them.
func (s Status) HealthyButForJobs() bool {
	return s.State == Healthy || s.Has(CodeJobFailing) && s.hasOnly(CodeJobFailing)
}

// NeedsOnlyRenewal reports that the cluster is degraded only by certificates that have to be
// renewed, and perhaps by background jobs.
func (s Status) NeedsOnlyRenewal() bool {
	return s.Has(CodeCertificateRenewal) && s.hasOnly(CodeCertificateRenewal, CodeJobFailing)
}
