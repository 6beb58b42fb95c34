// Package hosts decides about machines that can only be reached by SSH: whether
// they are fit for a cluster, what each of them lacks, and in which order they
// are changed. All of it is functions from data to data; who looks and who acts
// is in internal/deploy/hosts/probe and internal/deploy/hosts/deploy.
package hosts

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/peers/entry"
	"github.com/quorate/quorate/internal/peers/static"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Host is one machine.
type Host struct {
	Name string // its node's name
	// Address is where the other nodes and the clients reach it: an IP address or
	// a DNS name, without a port.
	Address string
	// Dest is what ssh is told: an address, a name, or an alias of ssh_config.
	Dest string
	// Aliased says that Address was not given apart from Dest, so that ssh_config
	// may know a better one.
	Aliased bool
}

// Parse reads NAME=ADDRESS or NAME=ADDRESS@DESTINATION, and says everything
// that is wrong. Entries are separated as in --peers.
func Parse(items []string) ([]Host, error) {
	if len(items) > 0 {
		items = static.Split(strings.Join(items, ","))
	}
	var out []Host
	var problems []error
	seen := map[string]string{}
	for _, item := range items {
		h, err := parse(item, items)
		if err != nil {
			problems = append(problems, fmt.Errorf("%q: %w", item, err))
			continue
		}
		shared := false // what has one address, has one destination as well: that is one fault
		for _, key := range []string{"name " + h.Name, "address " + h.Address, "SSH destination " + h.Dest} {
			if other, twice := seen[key]; twice && !shared {
				shared = strings.HasPrefix(key, "address ")
				problems = append(problems, fmt.Errorf("%q: %s is also used by %q", item, key, other))
			}
			seen[key] = item
		}
		out = append(out, h)
	}
	if len(items) == 0 {
		problems = append(problems, errors.New("not given: want a=10.0.0.1,b=10.0.0.2,c=10.0.0.3"))
	}
	return out, errors.Join(problems...)
}

func parse(item string, all []string) (Host, error) {
	name, at, ok := strings.Cut(item, "=")
	if !ok {
		return Host{}, errors.New("want NAME=ADDRESS or NAME=ADDRESS@SSH-DESTINATION")
	}
	address, dest, apart := strings.Cut(strings.TrimSpace(at), "@")
	if apart && isLogin(address, all) && address != name { // a host may go by such a name
		return Host{}, fmt.Errorf("%s is a user name, but the address must come first: use --user %s for all hosts, or %s=ADDRESS@%s@DESTINATION", address, address, name, address)
	}
	address, err := entry.Host(address)
	if err := errors.Join(entry.CheckName(name), err); err != nil {
		return Host{}, err
	}
	if !apart {
		dest = address
		if alias := strings.TrimSpace(at); strings.EqualFold(alias, address) {
			dest = alias // ssh_config tells upper case from lower
		}
		return Host{Name: name, Address: address, Dest: dest, Aliased: true}, nil
	}
	if dest == "" || strings.HasPrefix(dest, "-") || strings.ContainsAny(dest, " \t\n'\"") {
		return Host{}, fmt.Errorf("SSH destination %q: want a host name, an address or an alias", dest)
	}
	if !strings.HasPrefix(dest, "ssh://") && marked(dest) {
		return Host{}, fmt.Errorf("SSH destination %q: ssh accepts a port or brackets only in a URL: want ssh://%s", dest, dest)
	}
	return Host{Name: name, Address: address, Dest: dest}, nil
}

// logins are the users that machines come with: who writes one of them before an @
// means no address.
var logins = []string{"root", "admin", "azureuser", "centos", "core", "debian", "ec2-user", "fedora", "opc", "ubuntu"}

// isLogin reports whether the word before an @ is a user: a usual one, or a bare word that several hosts share.
func isLogin(word string, items []string) bool {
	sharing := 0
	for _, item := range items {
		if _, at, _ := strings.Cut(item, "="); strings.HasPrefix(at, word+"@") {
			sharing++
		}
	}
	return slices.Contains(logins, word) || sharing > 1 && word != "" && !strings.ContainsAny(word, ".:")
}

// marked says that the destination has a port or brackets, which ssh takes for a part
// of the name.
func marked(dest string) bool {
	host := dest[strings.LastIndex(dest, "@")+1:]
	_, err := netip.ParseAddr(host)
	return err != nil && strings.ContainsAny(host, "[:")
}

// Alike says which hosts have one address: ssh_config can lead two aliases to one
// machine, which would be two nodes then, or to two behind one address, where no node
// would reach the other. Who only goes there by ssh may have such aliases.
func Alike(all []Host) []error {
	var problems []error
	seen := map[string]Host{}
	for _, h := range all {
		if other, twice := seen[h.Address]; twice {
			problems = append(problems, fmt.Errorf("%s and %s: ssh_config resolves both to %s; list the host once, or give each its own address: %s=ADDRESS@%s,%s=ADDRESS@%s",
				other.Name, h.Name, h.Address, other.Name, other.Dest, h.Name, h.Dest))
		}
		seen[h.Address] = h
	}
	return problems
}

// Names are the hosts' names, in their order.
func Names(all []Host) []string {
	return slice.Map(all, func(h Host) string { return h.Name })
}
