package stack

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
)

// maxRegions is the most regions of one cluster.
const maxRegions = 5

// regionMark stands for a machine's region in the address of a download.
const regionMark = "{region}"

func (p Params) multiRegion() bool { return len(p.Regions) > 0 }

// inRegions are the regions to make a template for: one without a name when
// the stack is a single one.
func (p Params) inRegions() []string {
	if !p.multiRegion() {
		return []string{""}
	}
	return slices.Clone(p.Regions)
}

// position is a region's place in Regions, from 0. It decides the region's size, VPC range,
// bucket and alarms. A single stack is at 0.
func (p Params) position(region string) int { return max(slices.Index(p.Regions, region), 0) }

// first says that this region's stack holds the store.
func (p Params) first(region string) bool { return p.position(region) == 0 }

// sizeIn is the number of machines in a region. They are spread evenly, and the earlier
// regions take the remainder.
func (p Params) sizeIn(region string) int {
	n := len(p.inRegions())
	if p.position(region) < p.Size%n {
		return p.Size/n + 1
	}
	return p.Size / n
}

// in returns the parameters with a region's own downloads.
func (p Params) in(region string) Params {
	if region == "" {
		return p
	}
	for _, address := range []*string{&p.BinaryURL, &p.EtcdURL, &p.Image} {
		*address = strings.ReplaceAll(*address, regionMark, region)
	}
	return p
}

func (p Params) checkRegions(bad *problems) {
	if !p.multiRegion() {
		if p.CopyBucket != "" {
			bad.say("copy-bucket", "requires regions")
		}
		return
	}
	p.checkLayout(bad)
	switch {
	case p.CopyBucket == "":
	case p.CopyBucket == p.Bucket:
		bad.say("copy-bucket", "is the same as bucket: want a bucket in the second region")
	default:
		checkBucket(bad, "copy-bucket", p.CopyBucket)
	}
	switch p.Address {
	case "private":
	case "public":
		if !p.tls() {
			bad.say("tls", "off: traffic between the regions would cross the internet unencrypted; use address=private, or a new stack with keys")
		}
	default:
		bad.say("address", "%q: want public or private", p.Address)
	}
	p.checkRanges(bad)
	if !soundTiming(p.Heartbeat, p.Election) {
		bad.say("election", "%s: want at least five heartbeats of %s, and at most 50s", p.Election, p.Heartbeat)
	}
	if p.ownKMSKey() && !strings.Contains(p.KMSKey, ":key/mrk-") {
		bad.say("kms-key", "this key exists in one region only: want a multi-region key (mrk-…) with a replica in each region")
	}
}

func (p Params) checkLayout(bad *problems) {
	for i, region := range p.Regions {
		bad.match("regions", region, regionForm, "a region's name, like eu-central-1")
		if slices.Contains(p.Regions[:i], region) {
			bad.say("regions", "%s is listed twice", region)
		}
	}
	switch n := len(p.Regions); {
	case n == 1:
		bad.say("regions", "%s: want two to five regions; for one, omit regions and set AWS_REGION", p.Regions[0])
	case n > maxRegions:
		bad.say("regions", "%d regions: want two to five", n)
	case p.Size < n:
		bad.say("size", "%d: fewer machines than regions; want %d or more for %d regions", p.Size, n|1, n)
	}
}

// checkRanges wants room for each region's VPC after the first one's. The agents open the
// firewall to no private-mode peer whose address is outside the private ranges.
func (p Params) checkRanges(bad *problems) {
	whole, err := netip.ParsePrefix(p.VPCCIDR)
	if err != nil || !whole.Addr().Is4() || whole.Bits() < 16 {
		return // checkNetwork reports it
	}
	last := rangeAfter(whole, len(p.Regions)-1)
	if last.Addr().Less(whole.Addr()) || p.Address == "private" && whole.Addr().IsPrivate() && !last.Addr().IsPrivate() {
		bad.say("vpc-cidr", "%s: each region takes the next range of this size, and the last would get %s, which is not private; want a lower or smaller range", whole, last)
	}
}

// rangeAfter is the nth IPv4 range of the same length after this one.
func rangeAfter(first netip.Prefix, n int) netip.Prefix {
	addr := first.Addr().As4()
	binary.BigEndian.PutUint32(addr[:], binary.BigEndian.Uint32(addr[:])+uint32(n)<<(32-first.Bits()))
	return netip.PrefixFrom(netip.AddrFrom4(addr), first.Bits())
}
