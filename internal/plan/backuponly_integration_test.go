//go:build integration

package plan

import "testing"

// TestBackupOnlyNeverActs adds the flag to every situation of the specification.
func TestBackupOnlyNeverActs(t *testing.T) {
	for _, table := range specification() {
		for name, r := range table.rows {
			o := r.see
			o.Settings.BackupOnly = true
			if _, claims := WantedClaim(o); claims || !Decide(o).takesOnly(OnlyBacksUp) {
				t.Errorf("%s: %s; claims: %t", name, Decide(o), claims)
			}
		}
	}
}
