package app

import (
	"context"
	"log/slog"
	"net/url"
	"strings"
	"sync"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/aws"
	"github.com/quorate/quorate/internal/aws/cloudwatch"
	"github.com/quorate/quorate/internal/aws/lifecycle"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/slice"
)

// cloud gives the agent its hands and ears on AWS, where its peers are there.
func (w *Wiring) cloud() error {
	if strings.HasPrefix(w.Config.Peers, "aws-") {
		metadata, err := aws.OpenMetadata()
		if err != nil {
			return err
		}
		w.Parts.Cloud = lifecycle.New(w.Config.Queue)
		w.Parts.Hints = append(w.Parts.Hints, lifecycle.WatchSpot(metadata, w.Parts.Log))
	}
	if w.Config.Queue != "" {
		w.Parts.Hints = append(w.Parts.Hints, lifecycle.OpenQueue(w.Config.Queue, w.Parts.Log))
	}
	return nil
}

// tolerateOutages lets discovery go on without a region that fails. That needs a store, whose
// ledger decides a bootstrap. Only the agent does this: `quorate doctor` is to report the failure.
func (w *Wiring) tolerateOutages() {
	if s, ok := w.Parts.Source.(interface{ TolerateOutages(*slog.Logger) }); ok && w.Parts.Store != nil {
		s.TolerateOutages(w.Parts.Log)
	}
}

// putFigures puts the keeper's figures into CloudWatch until ctx ends.
func (w *Wiring) putFigures(ctx context.Context, a *agent.Agent) {
	if w.Config.Cloudwatch == "" {
		return
	}
	var writers sync.WaitGroup
	for _, region := range metricsRegions(w.Config.Peers) {
		writers.Go(func() {
			writer := cloudwatch.New(region, w.Config.Cloudwatch, w.Config.Cluster, a.JobResult)
			_ = writer.Run(ctx, func() (cloudwatch.Figures, bool) {
				return figures(a)
			})
		})
	}
	writers.Wait()
}

func figures(a *agent.Agent) (cloudwatch.Figures, bool) {
	r, s := a.Report(), a.Status()
	if !r.Keeper {
		blocked := plan.Code(r.Code) == plan.CodeMembersImpaired
		return cloudwatch.Figures{Blocked: blocked}, blocked
	}
	f := cloudwatch.Figures{FailureTolerance: s.Tolerance, UnhealthyMembers: s.Voters - s.Healthy}
	if strings.HasPrefix(r.Agent, "https:") {
		f.Unrenewed = new(len(slice.Where(s.Nodes, func(n control.Node) bool { return n.Unrenewed != "" })))
	}
	if s.Backup != nil {
		f.BackupAge, f.Keys, f.Damaged = &s.BackupAge, &s.Backup.Keys, new(s.Has(status.CodeBackupDamaged))
	}
	if age, ships := a.Unshipped(); ships {
		f.Unshipped = &age
	}
	if r.Etcd.DBSize > 0 && r.Etcd.Quota > 0 {
		f.DBSizePercent = new(100 * float64(r.Etcd.DBSize) / float64(r.Etcd.Quota))
	}
	return f, true
}

// metricsRegions are where the metrics go, wherever the leader is: the first two regions that
// --peers names, so that alarms survive the loss of one. An empty name is this machine's region.
func metricsRegions(source string) []string {
	_, query, _ := strings.Cut(source, "?")
	values, err := url.ParseQuery(query)
	switch {
	case err != nil:
		return []string{""}
	case values.Get("regions") == "":
		return []string{values.Get("region")}
	}
	regions := strings.Split(values.Get("regions"), ",")
	return regions[:min(len(regions), 2)]
}
