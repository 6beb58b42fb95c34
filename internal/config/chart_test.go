package config

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"testing"
)

// TestChartKeys: the chart's schema lists the keys, so that a typo fails in Helm and not in a pod.
func TestChartKeys(t *testing.T) {
	var schema struct {
		Properties map[string]struct{ PropertyNames struct{ Enum []string } }
	}
	raw, err := os.ReadFile("../../charts/quorate/values.schema.json")
	if err == nil {
		err = json.Unmarshal(raw, &schema)
	}
	known, keysErr := keys(&Config{})
	if err != nil || keysErr != nil {
		t.Fatal(err, keysErr)
	}
	if want := slices.Sorted(maps.Keys(known)); !slices.Equal(schema.Properties["config"].PropertyNames.Enum, want) {
		t.Errorf("config in values.schema.json must list %q", want)
	}
}
