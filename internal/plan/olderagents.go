package plan

import "slices"

// OlderAgents returns the nodes whose agents know neither packs nor named snapshots. Those came
// with --backup-window.
func OlderAgents(o Observation) (names []string) {
	for _, r := range o.Reports {
		if _, knows := r.Limits[limitWindow]; !knows {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	return names
}
