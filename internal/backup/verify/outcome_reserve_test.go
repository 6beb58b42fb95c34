package verify

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/sys/reserve"
)

func TestOutcomeTellsTheReserveFromAFullDisk(t *testing.T) {
	for _, kept := range []bool{true, false} {
		_, err := Outcome([]Verdict{{Problem: "reworded", NoRoom: true, Reserve: kept}})
		if !errors.Is(err, backup.ErrNoRoom) || reserve.Refused(err) != kept {
			t.Errorf("kept for etcd: %t, but got %v", kept, err)
		}
	}
}
