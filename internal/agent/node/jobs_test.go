package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

func TestFailingJobs(t *testing.T) {
	denied := errors.Join(errors.New("denied"), errors.New("denied again"))
	events := map[string]func(*Node){
		"fail":   func(n *Node) { n.JobResult("pruning", denied) },
		"local":  func(n *Node) { n.LocalJobResult("pruning", denied) },
		"pass":   func(n *Node) { n.JobResult("pruning", nil) },
		"cancel": func(n *Node) { n.JobResult("pruning", fmt.Errorf("listing: %w", context.Canceled)) },
		"wait":   func(*Node) { time.Sleep(JobGrace) },
		"expire": func(n *Node) { n.ExpireJob("pruning", JobGrace) },
		"lead":   func(n *Node) { n.Publish(&Snapshot{Report: cluster.Report{Keeper: true}}) },
		"follow": func(n *Node) { n.Publish(&Snapshot{}) },
		"outage": func(n *Node) {
			s := &Snapshot{Report: cluster.Report{Keeper: true}}
			s.Report.Care.Store = "no response"
			n.Publish(s)
		},
	}
	for story, shows := range map[string]bool{
		"fail wait":                       false,
		"fail fail fail":                  false,
		"fail fail wait":                  true,
		"fail wait fail pass":             false,
		"fail wait pass fail wait":        false,
		"fail fail expire wait":           true,
		"fail fail expire wait wait":      false,
		"fail cancel wait":                false,
		"fail wait fail cancel":           true,
		"lead fail wait fail":             true,
		"lead fail wait fail follow lead": false,
		"fail wait fail lead follow":      true,
		"outage fail wait fail lead":      false,
		"outage local wait local":         true,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := New(Config{})
			var got []cluster.FailingJob
			for event := range strings.FieldsSeq(story) {
				events[event](n)
				got = n.FailingJobs()
			}
			if (len(got) == 1) != shows || shows && got[0].Error != "denied" {
				t.Errorf("%s: %v", story, got)
			}
		})
	}
}
