package handover

import (
	"testing"
	"time"
)

func TestHurry(t *testing.T) {
	var ho Handover
	if !ho.staysBusy(time.Now()) {
		t.Fatal("the first attempt is not postponed")
	}
	if ho.Hurry(); ho.staysBusy(time.Now()) {
		t.Error("the attempt after Hurry is postponed")
	}
}
