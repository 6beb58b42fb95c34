package app

import (
	"runtime"
	"testing"
)

// An adoption goes on as a full agent in the same process, so the limit must end.
func TestOneProcessorIsUndone(t *testing.T) {
	t.Setenv("GOMAXPROCS", "")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	runtime.SetDefaultGOMAXPROCS()
	all := runtime.GOMAXPROCS(0)

	undo := useOneProcessor()
	during := runtime.GOMAXPROCS(0)
	undo()
	if after := runtime.GOMAXPROCS(0); during != 1 || after != all {
		t.Errorf("%d processors, then %d: want 1, then %d", during, after, all)
	}

	t.Setenv("GOMAXPROCS", "2")
	defer useOneProcessor()()
	if got := runtime.GOMAXPROCS(0); got != all {
		t.Errorf("the operator's GOMAXPROCS was replaced with %d", got)
	}
}
