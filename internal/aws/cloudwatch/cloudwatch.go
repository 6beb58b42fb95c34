// Package cloudwatch puts the cluster's figures into CloudWatch, for alarms
// that outlive the machines; Prometheus has them all and more.
package cloudwatch

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/cloudwatch"
	"github.com/aws/aws-sdk-go-v2/service/cloudwatch/types"

	machine "github.com/quorate/quorate/internal/aws"
)

// Figures are the keeper's. What is not known is left out: an alarm sees that
// as missing data, and a made-up number it could not tell from a good one.
type Figures struct {
	BackupAge        *time.Duration // of the newest good backup
	Damaged          *bool          // a proof has found what is stored damaged, and no newer backup was restored since
	Unshipped        *time.Duration // age of the oldest committed entry that the store lacks
	Keys             *int64         // at that backup
	FailureTolerance int            // voters that may fail with a quorum left
	DBSizePercent    *float64       // of etcd's quota
	UnhealthyMembers int            // voters
	Unrenewed        *int           // nodes with a certificate that somebody has to renew; nil: there is no TLS

	// Blocked says that recovery waits for an operator's decision on impaired machines.
	// There is no keeper then: any node publishes it, and nothing else.
	Blocked bool
}

// Writer puts figures with the dimension Cluster. Use it once.
type Writer struct {
	region, namespace, cluster string
	report                     func(job string, err error)
	every                      time.Duration
}

const callLimit = 20 * time.Second

// New asks nothing yet. An empty region is this machine's own. report gets the result of each put.
func New(region, namespace, cluster string, report func(job string, err error)) *Writer {
	return &Writer{region: region, namespace: namespace, cluster: cluster, report: report, every: time.Minute}
}

// Run puts the figures each minute until ctx ends, when there are any: figures
// says false on all nodes but the keeper, unless they are Blocked. A failure costs that minute's
// figures.
func (w *Writer) Run(ctx context.Context, figures func() (Figures, bool)) error {
	tick := time.Tick(w.every)
	var client *cloudwatch.Client
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		}
		f, any := figures()
		if !any {
			continue
		}
		w.report("publishing metrics to CloudWatch in "+cmp.Or(w.region, "this region"), w.put(ctx, &client, f))
	}
}

func (w *Writer) put(ctx context.Context, client **cloudwatch.Client, f Figures) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	if *client == nil {
		cfg, err := machine.Load(ctx, w.region)
		if err != nil {
			return err
		}
		*client = cloudwatch.NewFromConfig(cfg)
	}
	_, err := (*client).PutMetricData(ctx, &cloudwatch.PutMetricDataInput{Namespace: &w.namespace, MetricData: w.data(f, time.Now())})
	if err != nil {
		return fmt.Errorf("publishing metrics to CloudWatch: %w", err)
	}
	return nil
}

// data are the figures that are known.
func (w *Writer) data(f Figures, now time.Time) []types.MetricDatum {
	var out []types.MetricDatum
	add := func(name string, unit types.StandardUnit, value float64) {
		out = append(out, types.MetricDatum{MetricName: &name, Unit: unit, Value: &value, Timestamp: &now,
			Dimensions: []types.Dimension{{Name: aws.String("Cluster"), Value: &w.cluster}}})
	}
	if f.Blocked {
		add("RecoveryBlocked", types.StandardUnitNone, 1)
		return out
	}
	add("FailureTolerance", types.StandardUnitCount, float64(f.FailureTolerance))
	add("UnhealthyMembers", types.StandardUnitCount, float64(f.UnhealthyMembers))
	if f.BackupAge != nil {
		add("BackupAge", types.StandardUnitSeconds, f.BackupAge.Seconds())
	}
	if f.Damaged != nil {
		damaged := 0.0
		if *f.Damaged {
			damaged = 1
		}
		add("BackupDamaged", types.StandardUnitNone, damaged)
	}
	if f.Unshipped != nil {
		add("UnshippedSeconds", types.StandardUnitSeconds, f.Unshipped.Seconds())
	}
	if f.Unrenewed != nil {
		add("Unrenewed", types.StandardUnitCount, float64(*f.Unrenewed))
	}
	if f.Keys != nil {
		add("Keys", types.StandardUnitCount, float64(*f.Keys))
	}
	if f.DBSizePercent != nil {
		add("DBSizePercent", types.StandardUnitPercent, *f.DBSizePercent)
	}
	return out
}
