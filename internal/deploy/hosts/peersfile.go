package hosts

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// peerLine is one host in the peers file.
const peerLine = "- {name: %q, host: %q}\n"

// PeersFile lists the hosts for their agents, who read it again each second. It
// is the same in whatever order the hosts are named.
func PeersFile(all []Host) []byte {
	var b strings.Builder
	for _, h := range slices.SortedFunc(slices.Values(all), func(a, b Host) int { return strings.Compare(a.Name, b.Name) }) {
		fmt.Fprintf(&b, peerLine, h.Name, h.Address)
	}
	return []byte(b.String())
}

// Listed are the names in such a file.
func Listed(file string) []string { return slices.Sorted(maps.Keys(addresses(file))) }

// addresses are the hosts in such a file, by name.
func addresses(file string) map[string]string {
	out := map[string]string{}
	for l := range strings.Lines(file) {
		var name, address string
		if n, _ := fmt.Sscanf(l, peerLine, &name, &address); n > 0 {
			out[name] = address
		}
	}
	return out
}
