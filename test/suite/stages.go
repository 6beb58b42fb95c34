package suite

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// StagesFile gives each test of the integration tier its stage. The file explains its format.
const StagesFile = "test/stages.txt"

// Rule is one pattern of StagesFile.
type Rule struct {
	Stage, Pattern string
	matches        *regexp.Regexp
}

// Rules are in the file's order.
type Rules []Rule

// ReadRules reads StagesFile below root.
func ReadRules(root string) (rules Rules, err error) {
	text, err := os.ReadFile(filepath.Join(root, StagesFile))
	if err != nil {
		return nil, err
	}
	stage := ""
	for i, line := range strings.Split(string(text), "\n") {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			if name, isStage := strings.CutSuffix(word, ":"); isStage {
				stage = name
				continue
			}
			matches, err := regexp.Compile("^(" + strings.NewReplacer(".", `\.`, "*", ".*").Replace(word) + ")$")
			if err != nil || stage == "" || !strings.ContainsAny(word, ".*") {
				return nil, fmt.Errorf("%s:%d: %q: want `stage:`, and then tests such as test/e2e.TestTLS", StagesFile, i+1, word)
			}
			rules = append(rules, Rule{stage, word, matches})
		}
	}
	return rules, nil
}

// For returns the first rule that matches a test of the integration tier, or else the zero Rule.
func (rules Rules) For(t Test) Rule {
	for _, r := range rules {
		if t.Tier == Integration && r.matches.MatchString(t.String()) {
			return r
		}
	}
	return Rule{}
}

// InGate reports that .ci/run runs the test. The stages of the gate are named test-*.
func (rules Rules) InGate(t Test) bool {
	return t.Tier == Quick || strings.HasPrefix(rules.For(t).Stage, "test-")
}
