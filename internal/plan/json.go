package plan

import (
	"encoding/json"

	"github.com/quorate/quorate/internal/cluster"
)

// decisionJSON is the form of a Decision for people and journals: of the steps
// only their names, since an Observation gives the steps again.
type decisionJSON struct {
	Verb   Verb     `json:"verb"`
	Code   Code     `json:"code"`
	Reason string   `json:"reason"`
	Detail string   `json:"detail,omitempty"`
	Steps  []string `json:"steps,omitempty"`
}

// MarshalJSON writes the decision with the names of its steps.
func (d Decision) MarshalJSON() ([]byte, error) {
	return json.Marshal(decisionJSON{d.Verb, d.Code, d.Reason, d.Detail, d.StepNames()})
}

// UnmarshalJSON reads everything but the steps.
func (d *Decision) UnmarshalJSON(b []byte) error {
	var j decisionJSON
	if err := json.Unmarshal(b, &j); err != nil {
		return err
	}
	*d = Decision{Verb: j.Verb, Code: j.Code, Reason: j.Reason, Detail: j.Detail}
	return nil
}

// UnmarshalJSON marks an observation that an earlier release has written, so that it is decided as it was then.
func (o *Observation) UnmarshalJSON(b []byte) error {
	type plain Observation
	var j struct {
		plain
		Fence *Fence `json:"fence"`
		Sight *Sight `json:"sight"`
	}
	if err := json.Unmarshal(b, &j); err != nil {
		return err
	}
	*o = Observation(j.plain)
	if o.Fence.Legacy = j.Fence == nil; j.Fence != nil {
		o.Fence = *j.Fence
	}
	if j.Sight != nil {
		o.Sight = *j.Sight
		return nil
	}
	o.Fence.Brief = true
	for _, f := range []*Fence{&o.Fence, &o.Copy.Claims} {
		if f.Unanswered(nil, o.Settings.ClaimWait()) { // 0.1.0 forgot a veto after that much silence
			f.Veto = cluster.ClaimEntry{}
		}
	}
	return nil
}
