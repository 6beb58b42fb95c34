package stack

import (
	"cmp"
	"net/netip"
	"regexp"
	"strings"
)

// A rule's range cannot be updated, and CloudFormation creates a new rule before it deletes an old one.
// EC2 refuses a duplicate. So a range must keep its logical ID for as long as its rule exists.

// ruleID is the logical ID of a range's rule, such as ClientRule10x0x0x0m8. It allows only letters and digits.
func ruleID(kind, cidr string) string {
	if prefix, err := netip.ParsePrefix(cidr); err == nil {
		cidr = prefix.String() // IPv6 has several spellings
	}
	return kind + strings.NewReplacer(".", "x", ":", "y", "/", "m").Replace(cidr)
}

// numberedRule matches the IDs that 0.1.0 and earlier gave to rules, by their place in the list.
var numberedRule = regexp.MustCompile(`^((?:BalancerClient|Client|Agent|SSH)Rule)[0-9]+$`)

// KeepRuleID gives a rule of t the numbered ID under which an existing stack has it. Call it
// with each resource of that stack. It ignores other resources, and ranges that t no longer has.
func (t Template) KeepRuleID(id string, properties map[string]any) {
	kind := numberedRule.FindStringSubmatch(id)
	if kind == nil {
		return
	}
	v4, _ := properties["CidrIp"].(string)
	v6, _ := properties["CidrIpv6"].(string)
	own := ruleID(kind[1], cmp.Or(v4, v6))
	if rule, stays := t.Resources[own]; stays {
		delete(t.Resources, own)
		t.Resources[id] = rule
	}
}
