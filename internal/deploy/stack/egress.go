package stack

import (
	"net/url"
	"strconv"
	"strings"
)

// opening is a port that the machines may reach anywhere.
type opening struct {
	protocol string
	port     int
	why      string
}

// openings are what the machines need beside HTTPS, by logical id.
func (p Params) openings() map[string]opening {
	out := map[string]opening{}
	if !p.newVPC() { // security groups do not filter Amazon's resolver, but the VPC may name its own
		out["DNSEgressTCP"], out["DNSEgressUDP"] = opening{"tcp", 53, "DNS"}, opening{"udp", 53, "DNS"}
	}
	for _, address := range []string{p.BinaryURL, p.EtcdURL, p.registry()} {
		if port, _ := portOf(address); port != 0 && port != 443 {
			out["DownloadEgress"+strconv.Itoa(port)] = opening{"tcp", port, "downloads"}
		}
	}
	return out
}

// egress adds the openings. The group waits for them.
func (b *builder) egress() {
	for id, o := range b.openings() {
		b.add(id, "AWS::EC2::SecurityGroupEgress", object{"GroupId": attribute("MachinesFirewall", "GroupId"),
			"IpProtocol": o.protocol, "FromPort": o.port, "ToPort": o.port, "CidrIp": anywhere, "Description": o.why})
	}
}

// registry is the URL of the image's registry; empty if the image names none.
func (p Params) registry() string {
	if host, _, named := strings.Cut(p.Image, "/"); named {
		return "https://" + host
	}
	return ""
}

// portOf is the port that a URL names, or 0. Only https:// can have one.
func portOf(address string) (port int, valid bool) {
	u, err := url.Parse(address)
	if err != nil || u.Port() == "" {
		return 0, err == nil
	}
	n, err := strconv.ParseUint(u.Port(), 10, 16)
	return int(n), err == nil && n > 0 && u.Scheme == "https"
}
