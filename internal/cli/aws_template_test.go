package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
)

func templateFor(cidrs string, more ...string) (out, errOut string, err error) {
	return quorate(append([]string{"aws", "template", "--stack", "etcd", "--binary-url", "https://example.org/q", "--binary-sha256", strings.Repeat("0", 64),
		"--keys", "/quorate/etcd", "--key-pair", "k", "--client-cidrs", cidrs, "--agent-cidrs", cidrs, "--ssh-cidrs", cidrs}, more...)...)
}

// ruleIDs maps what each rule with a range opens to its logical ID.
func ruleIDs(t *testing.T, template string) map[string]string {
	var parsed stack.Template
	must(t, json.Unmarshal([]byte(template), &parsed))
	ids := map[string]string{}
	for id, r := range parsed.Resources {
		if p := r.Properties; r.Type == "AWS::EC2::SecurityGroupIngress" && p["SourceSecurityGroupId"] == nil {
			ids[fmt.Sprint(p["GroupId"], p["FromPort"], p["CidrIp"], p["CidrIpv6"])] = id
		}
	}
	return ids
}

// TestRulesKeepTheirIDs: through any change of the lists, a rule that stays has its ID, and no ID passes to another rule.
func TestRulesKeepTheirIDs(t *testing.T) {
	const a, b, c, d = "10.1.0.0/16", "10.11.0.0/16", "2001:db8::/32", "10.1.0.0/24"
	last, _, err := templateFor(a+","+b+","+c, "-o", "json")
	must(t, err)
	for _, cidrs := range [][]string{{c, b, a}, {b, c}, {d, b, c}, {a, c}, {c}} {
		next, errOut, err := templateFor(strings.Join(cidrs, ","), "-o", "json")
		must(t, err)
		was, is := ruleIDs(t, last), ruleIDs(t, next)
		if len(is) != 4*len(cidrs) {
			t.Errorf("%q: the rules are %v: %s", cidrs, is, errOut)
		}
		for rule, id := range is {
			for oldRule, oldID := range was {
				if (rule == oldRule) != (id == oldID) {
					t.Errorf("%q: %s was %s, and %s is %s", cidrs, oldID, oldRule, id, rule)
				}
			}
		}
		last = next
	}
	if _, errOut, err := templateFor(c + ",2001:DB8:0::/32"); exitCode(err) != 2 || !strings.Contains(errOut, "listed twice") {
		t.Errorf("two spellings of a range: %s", errOut)
	}
}

// A template reads no stack, so only a flag that says so gives one without protection.
func TestTemplateNeedsAChoiceOfProtection(t *testing.T) {
	for _, flags := range []string{"--keys=", "--tls=off", "--keys= --tls=/ca"} {
		if out, errOut, err := templateFor("10.1.0.0/16", strings.Fields(flags)...); exitCode(err) != 2 || out != "" || !strings.Contains(errOut, "--insecure") {
			t.Errorf("%s: %v: %s", flags, err, errOut)
		}
	}
}

// CloudFormation would create the renamed rule beside the old one, and then delete their one rule in EC2, or roll back.
func TestDeployRenamesNoRule(t *testing.T) {
	numbered := deploy.Deployed{Resources: map[string]deploy.Declared{
		"ClientRule1": {Properties: map[string]any{"CidrIp": "10.2.0.0/16"}},
		"ClientRule2": {Properties: map[string]any{"CidrIpv6": "2001:DB8:0::/32"}},
	}}
	for cidrs, refusedFor := range map[string]string{"10.2.0.0/16": "ClientRule1", "2001:db8::/32": "ClientRule2", "10.2.0.0/17,10.2.128.0/17": ""} {
		p := stack.Default()
		p.Stack, p.Keys, p.ClientCIDRs = "etcd", "/quorate/etcd", strings.Split(cidrs, ",")
		p.BinaryURL, p.BinarySHA256 = "https://example.org/q", strings.Repeat("0", 64)
		_, err := partsOf(t.Context(), io.Discard, p, foundStacks{regions: []*deploy.Region{{}}, stacks: []deploy.Deployed{numbered}})
		if (err == nil) != (refusedFor == "") || !strings.Contains(fmt.Sprint(err), refusedFor) {
			t.Errorf("%s: %v", cidrs, err)
		}
	}
}
