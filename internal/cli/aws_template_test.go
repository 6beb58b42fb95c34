package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/deploy/stack"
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
	first, _, err := templateFor(a+","+b+","+c, "-o", "json")
	must(t, err)
	numbered := strings.NewReplacer("Rule10x1x0x0m16", "Rule1", "Rule10x11x0x0m16", "Rule2", "Rule2001ydb8yym32", "Rule3").Replace(first)
	if len(regexp.MustCompile(`Rule[123]"`).FindAllString(numbered, -1)) != 12 {
		t.Fatalf("the rules are %v", ruleIDs(t, first))
	}
	for _, last := range []string{first, numbered} {
		needsPrevious := last == numbered
		for i, cidrs := range [][]string{{c, b, a}, {b, c}, {d, b, c}, {a, c}, {c}} {
			flags := []string{"-o", "json"}
			if needsPrevious {
				asText, _ := json.Marshal(last)
				forms := []string{last, `{"TemplateBody": ` + last + `}`, `{"TemplateBody": ` + string(asText) + `}`}
				flags = append(flags, "--previous-template", writeFile(t, filepath.Join(t.TempDir(), "previous"), forms[i%len(forms)]))
			}
			next, errOut, err := templateFor(strings.Join(cidrs, ","), flags...)
			must(t, err)
			was, is := ruleIDs(t, last), ruleIDs(t, next)
			if len(is) != 4*len(cidrs) || strings.Contains(errOut, "--previous-template") == needsPrevious {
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
	}
	kept, errOut, _ := templateFor(a, "--keys=", "--previous-template", writeFile(t, filepath.Join(t.TempDir(), "previous"), first))
	if !strings.Contains(kept, "TLS_PATH='/quorate/etcd'") || !strings.Contains(kept, "backup-key-dir:") {
		t.Errorf("without --keys, the previous template's are lost: %s", errOut)
	}
	other := writeFile(t, filepath.Join(t.TempDir(), "other"), "Resources: {}")
	if _, errOut, err := templateFor(a, "--previous-template", other); exitCode(err) != 2 || !strings.Contains(errOut, "not the template of a quorate stack") {
		t.Errorf("another template: %s", errOut)
	}
	if _, errOut, err := templateFor(c + ",2001:DB8:0::/32"); exitCode(err) != 2 || !strings.Contains(errOut, "listed twice") {
		t.Errorf("two spellings of a range: %s", errOut)
	}
}
