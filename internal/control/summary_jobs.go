package control

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/sys/failure"
)

// DescribeFailingJobs returns one sentence for each cause of failing background jobs.
func (s Status) DescribeFailingJobs() (sentences []string) {
	type group struct {
		cause       string
		jobs, nodes []string
	}
	var groups []group
	for _, n := range s.Nodes {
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
		sentences = append(sentences, fmt.Sprintf("%s %s failing on %s: %s", strings.Join(jobs, " and "), verb, strings.Join(slices.Compact(g.nodes), ", "), g.cause))
	}
	return sentences
}

func (s Status) failingJobs() (all []sighting) {
	for _, sentence := range s.DescribeFailingJobs() {
		all = append(all, seen(CodeJobFailing, sentence, sentence))
	}
	return all
}
