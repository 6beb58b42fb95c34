package cluster

import "strings"

// UnreadPrefix begins Report.Elder and Report.V2 while the data has not been read. Older agents
// branch on it, so it never changes.
const UnreadPrefix = "unknown: "

// Unusable is an etcd binary that a node has and cannot run.
type Unusable struct {
	Version Version `json:"version,omitzero"` // zero: not known
	Why     string  `json:"why"`              // for people
}

// UnusableNamedIn is for a binary of which only a message is known. It takes the first etcd version
// that the message mentions, as in a path or a URL.
func UnusableNamedIn(why string) Unusable {
	for _, text := range versionText.FindAllString(why, -1) {
		if v, err := ParseVersion(text); err == nil && v.Major == 3 { // others are IP addresses
			return Unusable{v, why}
		}
	}
	return Unusable{Why: why}
}

// WithTypedFields fills in the fields that an older agent sends only as text. Call it when a report
// arrives. It leaves a current agent's report as it is.
func (r Report) WithTypedFields() Report {
	r.ElderUnread = r.ElderUnread || strings.HasPrefix(r.Elder, UnreadPrefix)
	if len(r.Unusable) == 0 {
		for _, why := range r.Unfit {
			r.Unusable = append(r.Unusable, UnusableNamedIn(why))
		}
	}
	return r
}
