package etcd

import (
	"cmp"
	"errors"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/format"
)

// HoldsMember reports whether etcdDir has a WAL and quorate's metadata for that cluster. It does not read the WAL.
func HoldsMember(etcdDir, clusterName string) bool {
	stamp, stamped, err := ReadStamp(etcdDir)
	if err != nil || !stamped || stamp.Cluster != clusterName {
		return false
	}
	names, _ := segments(datadir.ToWALDir(etcdDir))
	return len(names) > 0
}

// RecordedMember returns the name of the member whose data is in etcdDir, and the hosts of its
// peer URLs. The data may have been copied from another machine.
func RecordedMember(dir, etcdDir string) (name string, hosts []string, err error) {
	stamp, _, err := ReadStamp(etcdDir)
	if err != nil {
		return "", nil, err
	}
	m := ownMember(dir, etcdDir, stamp)
	for _, raw := range m.PeerURLs {
		if u, err := url.Parse(raw); err == nil && u.Hostname() != "" {
			hosts = append(hosts, u.Hostname())
		}
	}
	// etcd has the newer name of a renamed node, but an adopted etcd may never have had the node's.
	if name = cmp.Or(m.Name, stamp.Name); stamp.Charter.Seed.Kind == cluster.SeedAdopted {
		name = cmp.Or(stamp.Name, m.Name)
	}
	if name == "" || len(hosts) == 0 {
		return "", nil, errors.New("the data directory does not record the member's address")
	}
	return name, hosts, nil
}

func ownMember(dir, etcdDir string, stamp cluster.Stamp) cluster.Member {
	if p, found, _ := Find(dir, etcdDir); found { // it locks the database
		if r, err := ReadRunning(p.PID()); err == nil {
			return cluster.Member{Name: r.Flag("name"), PeerURLs: strings.Split(r.Flag("initial-advertise-peer-urls"), ",")}
		}
	}
	members := StoredMembers(etcdDir)
	if len(members) == 0 { // the database is damaged, or etcd was killed before it saved the list
		members = stamp.Charter.InitialMembers()
	}
	if i := slices.IndexFunc(members, func(m cluster.Member) bool { return m.Name == stamp.Name }); i >= 0 {
		return members[i]
	}
	m, _ := cluster.ByID(members, ReadDisk(dir, etcdDir).MemberID)
	return m
}

// addressFile, in quorate's directory, holds an Address.
const addressFile = "address.json"

// Address is what a node's DNS name last resolved to, among the addresses of its own machine.
type Address struct {
	Host string   `json:"host"`
	IPs  []string `json:"ips"`
}

// ReadAddress returns the zero Address if none can be read.
func ReadAddress(dir string) (a Address) {
	if _, err := readJSON(filepath.Join(dir, addressFile), &a); err != nil {
		return Address{}
	}
	return a
}

// WriteAddress records a, unless it is recorded already.
func WriteAddress(dir string, a Address) error {
	if was := ReadAddress(dir); was.Host == a.Host && slices.Equal(was.IPs, a.IPs) {
		return nil
	}
	return format.WriteFile(filepath.Join(dir, addressFile), a, 0o600)
}
