package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestUnsupportedEtcd(t *testing.T) {
	for name, judge := range map[string]func(Facts) []Check{"run by quorate": Judge, "--backup-only": JudgeBackupOnly} {
		for minor, want := range map[int]bool{3: true, 4: false} {
			checks := judge(Facts{Caveats: Caveats{Etcd: cluster.Version{Major: 3, Minor: minor, Patch: 15}}})
			refuses := slices.ContainsFunc(checks, func(c Check) bool { return c.Verdict == NoGo && strings.Contains(c.Say, "supports etcd 3.4 to 3.7") })
			if refuses != want {
				t.Errorf("%s, etcd 3.%d: %v", name, minor, checks)
			}
		}
	}
}
