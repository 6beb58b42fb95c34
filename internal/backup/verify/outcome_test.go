package verify

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/backup"
)

// TestOutcome: a proof is damage when what a restore would take now is no good, not
// for what lies behind it: no new snapshot would mend that.
func TestOutcome(t *testing.T) {
	t.Parallel()
	const older, proven, newer = "backups/0000000001/1", "backups/0000000001/2", "backups/0000000001/3"
	const later = "backups/0000000001/20260101T000001Z-7-00112233445566aa.json"
	good := Verdict{Key: proven, Good: true, Proof: &backup.Proof{Key: proven}}
	for name, c := range map[string]struct {
		said []Verdict
		want error
	}{
		"good":                          {[]Verdict{good}, nil},
		"an older one is unsigned":      {[]Verdict{{Key: older, Problem: "unsigned"}, good}, nil},
		"a newer one makes no sense":    {[]Verdict{{Key: newer, Problem: "nonsense"}, good}, backup.ErrDamaged},
		"it does not unpack":            {[]Verdict{{Key: older, Problem: "unsigned"}, {Key: proven, Problem: "damaged"}}, backup.ErrDamaged},
		"there is no room to unpack it": {[]Verdict{{Key: proven, Problem: "full", NoRoom: true}}, backup.ErrNoRoom},
		"one is planted, of a revision that nobody came to": {[]Verdict{{Key: "backups/0000000001/20260101T000000Z-999999999-00112233445566aa.json", Problem: "nonsense"},
			{Key: later, Good: true, Proof: &backup.Proof{Key: later}}}, nil},
	} {
		if p, err := Outcome(c.said); !errors.Is(err, c.want) || c.want == nil && p.Key != proven && p.Key != later {
			t.Errorf("%s: %+v, %v", name, p, err)
		}
	}
}
