package cluster

// UnreadPrefix begins Report.Elder and Report.V2 while the data has not been read. Other agents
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
