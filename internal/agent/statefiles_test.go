package agent

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/agent/fence"
	"github.com/quorate/quorate/internal/agent/volume"
)

// TestVetoFiles: components do not import each other, so the names are in two places.
func TestVetoFiles(t *testing.T) {
	if !slices.Equal(volume.VetoFiles, fence.StateFiles) {
		t.Errorf("the fence keeps %q, and damage is looked for in %q", fence.StateFiles, volume.VetoFiles)
	}
}
