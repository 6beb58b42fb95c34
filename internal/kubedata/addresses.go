package kubedata

import (
	"context"
	"fmt"
	"math/big"
	"net/netip"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/etcd/keytable"
)

type service struct {
	Spec struct {
		Type, ClusterIP     string
		ClusterIPs          []string
		Ports               []struct{ NodePort int }
		HealthCheckNodePort int
		Selector            map[string]string
	}
}

func hasSelector(value []byte) bool {
	var s service
	return readInto(value, &s) == nil && len(s.Spec.Selector) > 0
}

// address is a cluster IP or a node port. Only one Service may have it.
type address struct {
	ip   netip.Addr
	port int
}

func (a address) String() string {
	if a.ip.IsValid() {
		return "cluster IP " + a.ip.String()
	}
	return fmt.Sprintf("node port %d", a.port)
}

func (s service) addresses() []address {
	all := []address{{port: s.Spec.HealthCheckNodePort}}
	for _, port := range s.Spec.Ports {
		all = append(all, address{port: port.NodePort})
	}
	for _, text := range append(s.Spec.ClusterIPs, s.Spec.ClusterIP) {
		ip, _ := netip.ParseAddr(text) // a headless Service has "None"
		all = append(all, address{ip: ip})
	}
	return slices.DeleteFunc(all, func(a address) bool { return a == address{} })
}

// takesItsAddresses reports that a Service is written with the addresses that it had.
func (c *candidate) takesItsAddresses() bool {
	return c.Path == services && (c.Action == Create || c.Action == Replace && c.isSame())
}

// checkAddresses blocks each Service whose port or address is now another's. It reads the
// allocation records first, so that a later allocation fails the write of them.
func (p *Plan) checkAddresses(ctx context.Context) {
	back := p.where((*candidate).takesItsAddresses)
	if len(back) == 0 {
		return
	}
	p.live.each(ctx, keytable.Prefix(p.Prefix+"ranges/"), func(_ Name, kv *mvccpb.KeyValue) { p.reserve = append(p.reserve, kv) })
	holders, unread := map[address]Name{}, false
	p.live.each(ctx, keytable.Prefix(p.live.key(Name{Path: services})), func(n Name, kv *mvccpb.KeyValue) {
		var s service
		unread = readInto(kv.Value, &s) != nil || unread
		for _, a := range s.addresses() {
			holders[a] = n
		}
	})
	for _, c := range back {
		var s service
		if readInto(p.value(c), &s) != nil || unread {
			c.Note = "some Services cannot be read, so another may have its address or its ports"
		} else if s.Spec.Type == "LoadBalancer" && c.Action == Create {
			c.Note = "its load balancer is made again, and may get another address"
		}
		wanted := s.addresses()
		if i := slices.IndexFunc(wanted, func(a address) bool { return holders[a] != Name{} && holders[a] != c.Name }); i >= 0 {
			c.block("%s now belongs to %s", wanted[i], p.live.ref(holders[wanted[i]]))
			continue
		}
		for _, a := range wanted {
			holders[a] = c.Name
		}
	}
}

// reserveAddresses sets the Services' bits in the allocation records. The API server repairs those
// only every three minutes, and until then would give the same port to another Service.
func (p *Plan) reserveAddresses() {
	var wanted []address
	for _, c := range p.where((*candidate).takesItsAddresses) {
		var s service
		if readInto(p.value(c), &s) == nil {
			wanted = append(wanted, s.addresses()...)
		}
	}
	p.reserve = slices.DeleteFunc(p.reserve, func(kv *mvccpb.KeyValue) bool {
		var record struct {
			Range string
			Data  []byte
		}
		if readInto(kv.Value, &record) != nil {
			return true
		}
		bits, before := new(big.Int).SetBytes(record.Data), len(p.Reserves)
		for _, a := range wanted {
			if bit := a.bitIn(record.Range); bit >= 0 && bits.Bit(bit) == 0 {
				bits.SetBit(bits, bit, 1)
				p.Reserves = append(p.Reserves, a.String())
			}
		}
		var err error
		if kv.Value, err = edited(kv.Value, func(all map[string]any) { all["data"] = bits.Bytes() }, bits.Bytes(), allocationData); err != nil {
			p.err = err
		}
		return len(p.Reserves) == before
	})
}

// bitIn returns the place of an address in a range such as 30000-32767 or 10.96.0.0/12, or -1.
// A network's first address has no bit.
func (a address) bitIn(allocated string) int {
	var low, high int
	if n, _ := fmt.Sscanf(allocated, "%d-%d", &low, &high); n == 2 && a.port > 0 && a.port >= low && a.port <= high {
		return a.port - low
	}
	const widestRange = 20 // bits; the API server keeps no record of a larger network
	if network, err := netip.ParsePrefix(allocated); err == nil && network.Contains(a.ip) {
		offset := new(big.Int).SetBytes(a.ip.AsSlice())
		if offset.Sub(offset, new(big.Int).SetBytes(network.Masked().Addr().AsSlice())); offset.BitLen() <= widestRange {
			return int(offset.Int64()) - 1
		}
	}
	return -1
}
