//go:build integration

package netns

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Gateway is the test process's address. Partitions never separate a host from it.
const Gateway = "10.9.0.1"

// nowhere is a MAC address that no interface has.
const nowhere = "02:00:00:00:ff:ff"

// Network is a bridge with hosts. Use it from the test's goroutine only.
type Network struct {
	t     *testing.T
	dir   string
	hosts int
	cut   [][2]*Host
}

func newNetwork(t *testing.T, dir string) *Network {
	n := &Network{t: t, dir: dir}
	n.ip(exec.Command, "link set lo up", "link add br0 address 02:00:00:00:00:01 type bridge", "addr add "+Gateway+"/24 dev br0", "link set br0 up")
	return n
}

// Add connects a new host. The first has the address 10.9.0.11.
func (n *Network) Add() *Host {
	n.t.Helper()
	n.hosts++
	number := 10 + n.hosts
	h := &Host{
		IP:        fmt.Sprint("10.9.0.", number),
		net:       n,
		mac:       fmt.Sprintf("02:00:00:00:00:%02x", number),
		port:      fmt.Sprint("veth", number),
		namespace: filepath.Join(n.dir, fmt.Sprint("netns", number)),
	}
	if err := os.WriteFile(h.namespace, nil, 0o600); err != nil {
		n.t.Fatal(err)
	}
	n.run(exec.Command("unshare", "--net="+h.namespace, "true"))
	n.ip(exec.Command, fmt.Sprintf("link add %s type veth peer name eth0 address %s netns %s", h.port, h.mac, h.namespace), "link set "+h.port+" master br0 up")
	n.ip(h.Command, "link set lo up", "addr add "+h.IP+"/24 dev eth0", "link set eth0 up")
	return h
}

// Cut drops every packet between a and b, in both directions. Each sends the other's
// packets to a wrong MAC address, so senders see timeouts and no errors.
func (n *Network) Cut(a, b *Host) {
	n.t.Helper()
	a.neighbor(b.IP, nowhere)
	b.neighbor(a.IP, nowhere)
	n.cut = append(n.cut, [2]*Host{a, b})
}

// Join undoes the Cut between a and b.
func (n *Network) Join(a, b *Host) {
	n.t.Helper()
	a.neighbor(b.IP, b.mac)
	b.neighbor(a.IP, a.mac)
}

// Heal undoes every Cut.
func (n *Network) Heal() {
	n.t.Helper()
	for _, pair := range n.cut {
		n.Join(pair[0], pair[1])
	}
	n.cut = nil
}

// ip runs commands of ip(8) in one process.
func (n *Network) ip(command func(string, ...string) *exec.Cmd, lines ...string) {
	n.t.Helper()
	cmd := command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	n.run(cmd)
}

func (n *Network) run(cmd *exec.Cmd) {
	n.t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		n.t.Fatalf("%s: %v: %s", cmd, err, out)
	}
}
