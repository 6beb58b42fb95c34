package stack

import (
	"cmp"
	"fmt"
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

// numberedRule matches the IDs that 0.1.0 and earlier gave to rules. Updates up to 0.5.0 kept them.
var numberedRule = regexp.MustCompile(`^((?:BalancerClient|Client|Agent|SSH)Rule)[0-9]+$`)

// CheckRuleID takes a resource of the existing stack, and refuses if t has its rule under another ID.
func (t Template) CheckRuleID(id string, properties map[string]any) error {
	kind := numberedRule.FindStringSubmatch(id)
	cidr := fmt.Sprint(cmp.Or(properties["CidrIp"], properties["CidrIpv6"]))
	if kind == nil || t.Resources[ruleID(kind[1], cidr)].Type == "" {
		return nil
	}
	return fmt.Errorf("stack: its firewall rule for %s has the numbered ID %s, and CloudFormation cannot rename a rule. "+
		"Deploy once with other ranges that cover the same addresses, and then with these again; see `quorate manual aws#numbered-firewall-rules`", cidr, id)
}
