// Package entry is what all peers sources say alike of one peer: which names
// and hosts are good, which ports it has when none are said, and what may not
// occur twice in a group.
package entry

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/human"
)

// Ports are a group's usual ports: those of a peer that has none of its own.
type Ports struct {
	Client, Peer, Agent int
	// Scheme is http or https: of this node's peer port, and so of all members';
	// empty: nobody knows.
	Scheme string
}

// Fill gives p the usual ports where it has none, and its name as its id.
func (d Ports) Fill(p cluster.Peer) cluster.Peer {
	p.ClientPort = cmp.Or(p.ClientPort, d.Client)
	p.PeerPort = cmp.Or(p.PeerPort, d.Peer)
	p.AgentPort = cmp.Or(p.AgentPort, d.Agent)
	p.ID = cmp.Or(p.ID, p.Name)
	return p
}

// A name is an object key's part in the store and a word in etcd's
// --initial-cluster, so it has nothing in it that either would read as more.
var name = regexp.MustCompile(`^[\pL\pN][\pL\pM\pN._-]*$`)

// maxName is not part of the pattern, because a counted repeat of these classes takes megabytes.
const maxName = 253

// maxNonASCII keeps a name's key within a file name's 255 bytes. The ledger writes three for each byte that it escapes.
const maxNonASCII = 72

// IsASCII reports that a valid name has only ASCII characters.
func IsASCII(s string) bool { return utf8.RuneCountInString(s) == len(s) }

// CheckName says what is wrong with a node's name.
func CheckName(s string) error {
	switch {
	case s == "":
		return errors.New("missing name")
	case !name.MatchString(s):
		return fmt.Errorf("name %q: want letters, digits, dot, dash and underscore, a letter or digit first", s)
	case !IsASCII(s) && len(s) > maxNonASCII:
		return fmt.Errorf("name %q: want at most %d bytes in a name with non-ASCII letters", s, maxNonASCII)
	case len(s) > maxName:
		return fmt.Errorf("name %q: want at most %d characters", s, maxName)
	}
	return nil
}

var (
	label   = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?$`)
	numeric = regexp.MustCompile(`^[0-9]+$`)
)

// Host is s as cluster.Peer holds it, so that URLs of one host are equal: a DNS
// name in lower case and without its last dot, an IP address in its canonical
// form and without brackets. A port is an error.
func Host(s string) (string, error) {
	if s == "" {
		return "", errors.New("missing host")
	}
	if strings.ContainsAny(s, "@/") { // it may hold a password
		return "", errors.New("host: want an IP address or a DNS name, not a URL, and no user")
	}
	bare := s
	if strings.HasPrefix(s, "[") && strings.HasSuffix(s, "]") {
		bare = s[1 : len(s)-1]
	}
	addr, err := netip.ParseAddr(bare)
	switch {
	case err == nil && (addr.IsUnspecified() || addr.IsMulticast() || addr.Zone() != ""):
		return "", fmt.Errorf("host %q: not an address that other nodes can reach", s)
	case err == nil && (bare == s || addr.Is6()):
		return addr.Unmap().String(), nil
	}
	if h, port, err := net.SplitHostPort(s); err == nil {
		return "", fmt.Errorf("host %q: want no port: leave :%s out, and %s is the host", s, port, h)
	}
	return strings.ToLower(strings.TrimSuffix(s, ".")), dnsName(s)
}

// HostPort reads HOST or HOST:PORT, and returns the second form.
func HostPort(s string, usual int) (string, error) {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		host, port = s, strconv.Itoa(usual)
	}
	if host, err = Host(host); err != nil {
		return "", err
	}
	if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
		return "", errors.New("want a port of 1 to 65535") // not quoted: it may be half of a password
	}
	return net.JoinHostPort(host, port), nil
}

func dnsName(s string) error {
	labels := strings.Split(strings.TrimSuffix(s, "."), ".")
	malformed := slices.ContainsFunc(labels, func(l string) bool { return !label.MatchString(l) })
	// 10.0.0.300 and 10.0.0.01 are slips of the pen, not names.
	if malformed || numeric.MatchString(labels[len(labels)-1]) || len(s) > 253 {
		return fmt.Errorf("host %q: want an IP address or a DNS name", s)
	}
	return nil
}

// Check says everything that is wrong with a filled peer.
func Check(p cluster.Peer) error {
	_, badHost := Host(p.Host)
	problems := []error{CheckName(p.Name), badHost}
	for _, text := range [][2]string{{"id", p.ID}, {"zone", p.Zone}, {"region", p.Region}} {
		if err := human.CheckText(text[1]); err != nil {
			problems = append(problems, fmt.Errorf("%s %w", text[0], err))
		}
	}
	switch p.State {
	case cluster.Pending, cluster.Running, cluster.Terminating, cluster.Terminated:
	default:
		problems = append(problems, fmt.Errorf("state %q: want pending, running, terminating or terminated", p.State))
	}
	for _, port := range ports(p) {
		if port.number < 1 || port.number > 65535 {
			problems = append(problems, fmt.Errorf("%s %d: want 1 to 65535", port.key, port.number))
		}
	}
	return errors.Join(problems...)
}

// Unique says which name, id, or host and port occurs twice: then nobody can
// tell which machine is meant. Of two peers the first of these is all that is said.
func Unique(peers []cluster.Peer) error {
	var problems []error
	taken := map[string]cluster.Peer{}
	for _, p := range peers {
		claims := claimsOf(p)
		again := slices.IndexFunc(claims, func(what string) bool { _, held := taken[what]; return held })
		own := repeated(claims)
		switch {
		case again >= 0:
			first := taken[claims[again]]
			problems = append(problems, fmt.Errorf("%s: given twice, by %q at %s and %q at %s", claims[again], first.Name, first.Host, p.Name, p.Host))
		case own != "":
			problems = append(problems, fmt.Errorf("%s: given twice, by two ports of %q", own, p.Name))
		}
		for _, what := range claims {
			if _, held := taken[what]; !held {
				taken[what] = p
			}
		}
	}
	return errors.Join(problems...)
}

// claimsOf is what no other peer may have.
func claimsOf(p cluster.Peer) []string {
	claims := []string{"name " + p.Name}
	if p.ID != p.Name { // else the name has said it
		claims = append(claims, "id "+p.ID)
	}
	if p.State == cluster.Terminated {
		return claims // a new machine may have its address
	}
	for _, port := range ports(p) {
		claims = append(claims, "address "+net.JoinHostPort(strings.ToLower(p.Host), strconv.Itoa(port.number)))
	}
	return claims
}

func repeated(claims []string) string {
	for i, what := range claims {
		if slices.Contains(claims[:i], what) {
			return what
		}
	}
	return ""
}

type port struct {
	key    string
	number int
}

func ports(p cluster.Peer) []port {
	return []port{{"client_port", p.ClientPort}, {"peer_port", p.PeerPort}, {"agent_port", p.AgentPort}}
}
