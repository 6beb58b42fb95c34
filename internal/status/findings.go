package status

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Finding is one thing that is wrong with a cluster. A status has at most one for each code.
type Finding struct {
	Code    Code    `json:"code"`
	Variant Variant `json:"variant,omitempty"`
	// Reason is one line for a log: the summary and the first detail. That of the first finding is the status's.
	Reason string `json:"reason"`
	// Summary says what happened, in one sentence. Details are the errors and measurements behind it, a line each.
	Summary string   `json:"summary"`
	Details []string `json:"details,omitempty"`
	// Effect says what that means for the data and for clients.
	Effect string `json:"effect"`
	// Nodes are the nodes that it is about, or that report it.
	Nodes []string `json:"nodes,omitempty"`
	// Since is when it began, if the summary says so.
	Since time.Time `json:"since,omitzero"`
}

// sighting is a fault as one node or one report shows it. The sightings of a code make one Finding.
type sighting struct {
	code    Code // judge sets it
	variant Variant
	since   time.Time
	nodes   []string
	details []string
	saysWho bool // each detail begins with its node's name
	before  Code // it is listed just before that code, and not in the place of its own
}

// place orders the sightings.
func (g sighting) place() int {
	if g.before != "" {
		return 2*urgency(g.before) - 1
	}
	return 2 * urgency(g.code)
}

// judge sets the state and all findings, the most urgent first. Without a proof of a quorum it goes by what the agents say.
func (f facts) judge() {
	all := f.outage()
	f.State = Healthy
	if all != nil {
		f.State = NoQuorum
	}
	for _, e := range entries {
		if e.when == nil || e.withQuorum && f.State == NoQuorum {
			continue
		}
		for _, g := range e.when(f) {
			g.code = e.code
			all = append(all, g)
		}
	}
	slices.SortStableFunc(all, func(a, b sighting) int { return cmp.Compare(a.place(), b.place()) })
	findings := []Finding{}
	for _, same := range slice.Groups(all, func(g sighting) Code { return g.code }) {
		findings = append(findings, f.word(same...))
	}
	f.conclude(findings)
}

// word makes the finding of one code's sightings.
func (s Status) word(sightings ...sighting) Finding {
	f := merge(sightings)
	f.Variant = s.variantOf(f)
	clients := "This does not affect clients."
	if s.State == NoQuorum {
		clients = ""
	}
	fill := strings.NewReplacer("{nodes}", cmp.Or(listNames(f.Nodes), "some nodes"), "{time}", Moment(f.Since), "{clients}", clients,
		"{tolerance}", s.describeTolerance(), "{healthy}", strconv.Itoa(s.Healthy), "{voters}", strconv.Itoa(s.Voters), "{size}", strconv.Itoa(s.Size))
	e := f.entry()
	f.Summary, f.Effect = fill.Replace(e.summary), strings.TrimSpace(fill.Replace(e.effect))
	f.Reason = strings.ToLower(f.Summary[:1]) + f.Summary[1:len(f.Summary)-1]
	if f.Details != nil {
		f.Reason += ": " + f.Details[0]
	}
	return f
}

// merge lists each detail once. One that only some of the finding's nodes have begins with their names.
func merge(sightings []sighting) Finding {
	f := Finding{Code: sightings[0].code, Variant: sightings[0].variant, Since: sightings[0].since}
	having := map[string][]string{}
	for _, g := range sightings {
		f.Nodes, f.Details = appendNew(f.Nodes, g.nodes...), appendNew(f.Details, g.details...)
		for _, detail := range g.details {
			if !g.saysWho {
				having[detail] = appendNew(having[detail], g.nodes...)
			}
		}
	}
	for i, detail := range f.Details {
		if who := having[detail]; len(who) > 0 && len(who) < len(f.Nodes) {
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

// describeTolerance is empty if the tolerance is not known.
func (s Status) describeTolerance() string {
	switch {
	case s.State == NoQuorum, s.Unchecked > 0, s.Tolerance < 0:
		return ""
	case s.Tolerance == 0:
		return "If any healthy voter fails, the cluster stops serving."
	case s.Tolerance == 1:
		return "The cluster can still survive the failure of one voter."
	}
	return fmt.Sprintf("The cluster can still survive the failure of %d voters.", s.Tolerance)
}

// conclude sets the findings, and takes the code and the reason from the first. Any finding degrades a healthy state.
func (s *Status) conclude(all []Finding) {
	s.Findings = all
	if len(all) == 0 {
		return
	}
	s.Code, s.Reason = all[0].Code, all[0].Reason
	if s.State == Healthy {
		s.State = Degraded
	}
}

// Degrade adds a finding as the least urgent, except for failing jobs. It changes nothing if the status has that code.
func (s *Status) Degrade(code Code, details ...string) {
	if s.Has(code) {
		return
	}
	at := len(s.Findings)
	if at > 0 && s.Findings[at-1].Code == CodeJobFailing {
		at--
	}
	s.conclude(slices.Insert(slices.Clone(s.Findings), at, s.word(sighting{code: code, details: details})))
}

// overrule puts a finding first. It replaces the finding that there is no quorum, which it explains or disproves.
func (s *Status) overrule(state State, g sighting) {
	rest := slices.DeleteFunc(slices.Clone(s.Findings), func(f Finding) bool { return f.Code == g.code || f.Code.IsOutage() })
	s.State = state
	s.conclude(slices.Insert(rest, 0, s.word(g)))
}

// Find returns the finding with that code, or the zero Finding.
func (s Status) Find(code Code) Finding {
	finding, _ := cluster.First(s.Findings, func(f Finding) bool { return f.Code == code })
	return finding
}

// Has reports that some finding has that code.
func (s Status) Has(code Code) bool { return s.Find(code).Code != "" }

func (s Status) hasOnly(codes ...Code) bool {
	return !slices.ContainsFunc(s.Findings, func(f Finding) bool { return !slices.Contains(codes, f.Code) })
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
