// Package top describes who loads the cluster's etcd, and merges the members' figures into one view.
// Package meter counts them. Every key, prefix and client name here is already escaped as
// human.Escaped does it, so it is one printable line.
package top

import (
	"cmp"
	"strings"
	"time"
)

// Window is the period that all counts cover. It ends at the time of the view.
const Window = 20 * time.Second

// Slow is how long a request may take before it counts as slow. etcd warns of an apply that takes as long.
const Slow = 100 * time.Millisecond

// OwnUserAgent starts the user agent of quorate's own requests to etcd.
const OwnUserAgent = "quorate-agent"

// View is the recent load on all members together (GET /v1/top). Lists are ranked by bytes.
type View struct {
	Cluster string        `json:"cluster"`
	At      time.Time     `json:"at"`
	Window  time.Duration `json:"window"` // nanoseconds
	Members []Member      `json:"members"`
	// Total covers all clients, also those that are not listed.
	Total Total `json:"total"`
	// Clients are those with the most bytes, and those with the most watches or leases.
	Clients []ClientLoad `json:"clients"`
	// KeysHidden says that the caller may not see keys: Prefixes is empty, and Slowest has no keys.
	KeysHidden bool         `json:"keys_hidden"`
	Prefixes   []PrefixLoad `json:"prefixes"`
	Slowest    []Request    `json:"slowest"` // ranked by duration
}

// Member is one member's part of the view.
type Member struct {
	Name string `json:"name"`
	// Unavailable is set if the view lacks this member's load. Reason says the same for people.
	Unavailable Cause  `json:"unavailable,omitempty"`
	Reason      string `json:"reason,omitempty"`
	Counts
}

// Cause is why a member's load is unknown.
type Cause string

// The causes.
const (
	ExternalEtcd Cause = "external-etcd"
	EtcdDown     Cause = "etcd-down"
	Unreachable  Cause = "unreachable"
)

// Counts are sums over the window. Bytes are those of keys and values where a message has any.
type Counts struct {
	Requests int64 `json:"requests"`
	BytesIn  int64 `json:"bytes_in"`  // sent by clients
	BytesOut int64 `json:"bytes_out"` // sent to clients
	// Time is how long etcd took for all these requests together, in nanoseconds.
	Time time.Duration `json:"time"`
	// Events are the watch events sent.
	Events int64 `json:"events"`
}

// Bytes is what lists are ranked by.
func (c Counts) Bytes() int64 { return c.BytesIn + c.BytesOut }

// Plus returns c with n times d added.
func (c Counts) Plus(d Counts, n int64) Counts {
	return Counts{c.Requests + n*d.Requests, c.BytesIn + n*d.BytesIn, c.BytesOut + n*d.BytesOut, c.Time + time.Duration(n)*d.Time, c.Events + n*d.Events}
}

// Load is counts in total and by operation.
type Load struct {
	Counts
	Operations []Operation `json:"operations"`
}

// Operation is the counts of one kind of request, such as "range", "put" or "watch".
type Operation struct {
	Name string `json:"operation"`
	Counts
}

// Held is what is open now, however long ago it began.
type Held struct {
	Watches int64 `json:"watches"`
	Leases  int64 `json:"leases"`
}

// Total is the load of all clients.
type Total struct {
	Load
	Held
}

// Client is where requests come from.
type Client struct {
	// Address is an IP address, without a port. It is empty if it is unknown.
	Address     string `json:"address"`
	Certificate string `json:"certificate,omitempty"` // the common name
	User        string `json:"user,omitempty"`        // the etcd user of its token
	HTTP        bool   `json:"http,omitempty"`        // it uses the HTTP/JSON API
}

// String returns the client for people, such as "10.0.0.7 (cert api, user ann)".
func (c Client) String() string {
	var more []string
	if c.Certificate != "" {
		more = append(more, "cert "+c.Certificate)
	}
	if c.User != "" {
		more = append(more, "user "+c.User)
	}
	if c.HTTP {
		more = append(more, "HTTP")
	}
	c.Address = cmp.Or(c.Address, "unknown address")
	if more == nil {
		return c.Address
	}
	return c.Address + " (" + strings.Join(more, ", ") + ")"
}

// ClientLoad is one client's load.
type ClientLoad struct {
	Client Client `json:"client"`
	Load
	Held
}

// PrefixLoad is the load on the keys under a prefix, except those under a longer one in the same list.
// A key without a slash is its own prefix. The empty prefix stands for the other keys without a slash.
type PrefixLoad struct {
	Prefix string `json:"prefix"`
	Load
}

// Request is one slow request.
type Request struct {
	At        time.Time     `json:"at"` // when it ended
	Member    string        `json:"member"`
	Client    Client        `json:"client"`
	Operation string        `json:"operation"`
	Key       string        `json:"key,omitempty"` // the first of a range; at most 128 bytes of it
	Duration  time.Duration `json:"duration"`      // nanoseconds
	BytesIn   int64         `json:"bytes_in"`
	BytesOut  int64         `json:"bytes_out"`
	Failed    bool          `json:"failed,omitempty"`
}

// WithoutKeys returns the view for a caller who may not see keys.
func (v View) WithoutKeys() View {
	v.KeysHidden, v.Prefixes, v.Slowest = true, []PrefixLoad{}, withoutKeys(v.Slowest)
	return v
}

func withoutKeys(all []Request) []Request {
	out := make([]Request, len(all))
	for i, r := range all {
		r.Key = ""
		out[i] = r
	}
	return out
}
