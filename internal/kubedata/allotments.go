package kubedata

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/sys/human"
)

// allotment is something that a controller gave to an object, and may give to another once that is gone.
// addresses.go has those that the API server gives to Services.
type allotment struct {
	what, which string
	// exclusive says that a second holder would harm the first. Otherwise the two may share it, or
	// a controller settles the conflict.
	exclusive bool
}

// allotted has the fields of all kinds that hold an allotment.
type allotted struct {
	Metadata struct{ Annotations map[string]string }
	Spec     struct {
		PodCIDR               string
		PodCIDRs, ExternalIPs []string
		LoadBalancerIP        string
		HostNetwork           bool
		CSI                   struct{ Driver, VolumeHandle string }
		Host                  string
		Rules                 []struct{ Host string }
	}
	Status struct {
		Phase, PodIP string
		LoadBalancer struct {
			Ingress []struct{ IP, Hostname string }
		}
		Allocation struct {
			Devices struct {
				Results []struct {
					Driver, Pool, Device, ShareID string
					AdminAccess                   bool
				}
			}
		}
	}
}

const routes = openShiftPath + "routes"

var allottedPaths = []string{"minions", services, volumes, "pods", "resourceclaims", "ingress", routes, namespaces}

func allotmentsOf(path string, value []byte) (all []allotment) {
	var o allotted
	if message, is := bytes.CutPrefix(value, []byte(protobufMagic)); is && path == routes {
		const routeHost = 1 // OpenShift's types are not linked
		o.Spec.Host = string(field(message, envelopeRaw, objectSpec, routeHost))
	} else if readInto(value, &o) != nil {
		return nil
	}
	add := func(a allotment, each ...string) {
		for _, a.which = range each {
			if a.which != "" && !slices.Contains(all, a) {
				all = append(all, a)
			}
		}
	}
	switch path {
	case "minions":
		add(allotment{what: "pod CIDR", exclusive: true}, append(o.Spec.PodCIDRs, o.Spec.PodCIDR)...)
	case services:
		external := append(o.Spec.ExternalIPs, o.Spec.LoadBalancerIP)
		for _, in := range o.Status.LoadBalancer.Ingress {
			external = append(external, in.IP, in.Hostname)
		}
		add(allotment{what: "external address"}, external...)
	case volumes:
		add(allotment{what: o.Spec.CSI.Driver + " volume", exclusive: true}, o.Spec.CSI.VolumeHandle)
	case "pods":
		if !o.Spec.HostNetwork && o.Status.Phase == "Running" {
			add(allotment{what: "pod IP"}, o.Status.PodIP)
		}
	case "resourceclaims":
		for _, r := range o.Status.Allocation.Devices.Results {
			if !r.AdminAccess && r.ShareID == "" {
				add(allotment{what: r.Driver + "/" + r.Pool + " device", exclusive: true}, r.Device)
			}
		}
	case "ingress", routes:
		add(allotment{what: "host"}, o.Spec.Host)
		for _, rule := range o.Spec.Rules {
			add(allotment{what: "host"}, rule.Host)
		}
	case namespaces:
		add(allotment{what: "user ID range"}, o.Metadata.Annotations["openshift.io/sa.scc.uid-range"])
	}
	return all
}

// checkAllotments names each new holder of what an object had, and blocks the object if it would harm that one.
func (p *Plan) checkAllotments(ctx context.Context) {
	for _, path := range allottedPaths {
		wanted := map[allotment][]*candidate{}
		for _, c := range p.creates(path) {
			for _, a := range allotmentsOf(path, p.value(c)) {
				wanted[a] = append(wanted[a], c)
			}
		}
		if len(wanted) == 0 {
			continue
		}
		p.live.each(ctx, keytable.Prefix(p.live.key(Name{Path: path})), func(holder Name, kv *mvccpb.KeyValue) {
			if back := p.byName[holder]; back != nil && back.isSame() || !mentionsAny(kv.Value, wanted) {
				return
			}
			for _, a := range allotmentsOf(path, kv.Value) {
				note := fmt.Sprintf("%s now belongs to %s", human.Escaped(a.what+" "+a.which), p.live.ref(holder))
				for _, c := range wanted[a] {
					switch {
					case kv.ModRevision <= c.State.Revision: // they shared it before
					case a.exclusive:
						c.block("%s", note)
					default:
						c.addNote(note)
					}
				}
			}
		})
	}
}

// mentionsAny spares decoding every Pod of a cluster.
func mentionsAny(value []byte, wanted map[allotment][]*candidate) bool {
	for a := range wanted {
		if bytes.Contains(value, []byte(a.which)) {
			return true
		}
	}
	return false
}
