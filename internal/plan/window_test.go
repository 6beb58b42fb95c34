package plan

import (
	"fmt"
	"testing"
	"time"
)

func TestDelayedWindow(t *testing.T) { checkAs(t, delayedWindowRows(), askDelayedWindow) }

// settingsInTurn are the values of --backup-window in hours, half an hour apart. The first is the recorded one.
type settingsInTurn []time.Duration

func delayedWindowRows() map[string]rowOf[settingsInTurn] {
	return map[string]rowOf[settingsInTurn]{
		"unchanged":       {settingsInTurn{9, 9, 9, 9}, "[9 9 9]"},
		"raised":          {settingsInTurn{9, 9, 20}, "[9 20]"},
		"lowered":         {settingsInTurn{9, 9, 9, 2, 2, 2}, "[9 9 9 9 2]"},
		"off at a start":  {settingsInTurn{9, 0, 0, 0}, "[9 9 0]"},
		"taken back":      {settingsInTurn{9, 2, 9, 9, 9}, "[9 9 9 9]"},
		"lowered further": {settingsInTurn{9, 5, 2, 2, 2}, "[9 9 9 2]"},
	}
}

func askDelayedWindow(settings settingsInTurn) string {
	w := DelayedWindow{Kept: settings[0] * time.Hour}
	var kept []float64
	for i, set := range settings[1:] {
		w = w.Follow(set*time.Hour, noon.Add(time.Duration(i)*30*time.Minute))
		kept = append(kept, w.Kept.Hours())
	}
	return fmt.Sprint(kept)
}
