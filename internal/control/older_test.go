package control

import (
	"encoding/json"
	"testing"
)

func TestAilmentOfAnOlderAgent(t *testing.T) {
	for raw, want := range map[string]string{
		`{"ails":"cut off: its etcd has no leader"}`: "cut off",
		`{"ails":"reworded: why","ailment":"slow"}`:  "slow",
		`{}`: "",
	} {
		var n Node
		if err := json.Unmarshal([]byte(raw), &n); err != nil || n.AilmentKind() != want {
			t.Errorf("%s: got %q, %v", raw, n.AilmentKind(), err)
		}
	}
}
