package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/sys/failure"
)

// failingJobs has one detail for each cause.
func (f facts) failingJobs() (all []sighting) {
	type group struct {
		cause       string
		jobs, nodes []string
	}
	var groups []group
	for _, n := range f.Nodes {
		for _, j := range n.FailingJobs {
			i := slices.IndexFunc(groups, func(g group) bool { return failure.Same(g.cause, j.Error) })
			if i < 0 {
				i, groups = len(groups), append(groups, group{cause: j.Error})
			}
			groups[i].jobs, groups[i].nodes = append(groups[i].jobs, j.Name), append(groups[i].nodes, n.Name)
		}
	}
	for _, g := range groups {
		slices.Sort(g.jobs)
		jobs, verb := slices.Compact(g.jobs), "keeps"
		if len(jobs) > 1 {
			verb = "keep"
		}
		all = append(all, because(fmt.Sprintf("%s %s failing on %s: %s", strings.Join(jobs, " and "), verb, strings.Join(slices.Compact(g.nodes), ", "), g.cause))...)
	}
	return all
}
