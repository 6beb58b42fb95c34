//go:build integration

package cloudwatch

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/cloudwatch"
	"github.com/aws/aws-sdk-go-v2/service/cloudwatch/types"

	machine "github.com/quorate/quorate/internal/aws"
	"github.com/quorate/quorate/internal/testutil/awsproxy"
	"github.com/quorate/quorate/internal/testutil/moto"
)

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !ok(); time.Sleep(10 * time.Millisecond) { // a poll's pause
		if time.Now().After(deadline) {
			t.Fatalf("never: %s", what)
		}
	}
}

// keeper is what the agent says of the cluster.
type keeper struct {
	mu    sync.Mutex
	f     Figures
	is    bool
	asked int // since set
}

func (k *keeper) set(f Figures, is bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.f, k.is, k.asked = f, is, 0
}

func (k *keeper) figures() (Figures, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.asked++
	return k.f, k.is
}

func (k *keeper) askedTimes(n int) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.asked >= n
}

// running is a writer that writes all the time, until the test ends.
func running(t *testing.T) (*awsproxy.Proxy, *keeper, *atomic.Bool) {
	p, k, fails := awsproxy.New(t, moto.Start(t)), &keeper{}, new(atomic.Bool)
	w := New("us-east-1", "quorate", "c1", func(_ string, err error) { fails.Store(err != nil) })
	w.every = 5 * time.Millisecond
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx, k.figures) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	return p, k, fails
}

func TestFigures(t *testing.T) {
	p, k, _ := running(t)
	age, damaged, unshipped, keys, percent, unrenewed := 90*time.Second, true, 3*time.Second, int64(7), 12.5, 1
	k.set(Figures{BackupAge: &age, Damaged: &damaged, Unshipped: &unshipped, Keys: &keys, FailureTolerance: 1, DBSizePercent: &percent, UnhealthyMembers: 2, Unrenewed: &unrenewed}, true)
	eventually(t, "figures", func() bool { return p.Count("PutMetricData") > 1 })
	cfg, err := machine.Load(t.Context(), "us-east-1")
	if err != nil {
		t.Fatal(err)
	}
	api := cloudwatch.NewFromConfig(cfg)
	for name, want := range map[string]float64{"BackupAge": 90, "BackupDamaged": 1, "UnshippedSeconds": 3, "Keys": 7, "FailureTolerance": 1, "DBSizePercent": 12.5, "UnhealthyMembers": 2, "Unrenewed": 1} {
		out, err := api.GetMetricStatistics(t.Context(), &cloudwatch.GetMetricStatisticsInput{Namespace: aws.String("quorate"), MetricName: &name,
			Dimensions: []types.Dimension{{Name: aws.String("Cluster"), Value: aws.String("c1")}}, Period: aws.Int32(3600), Statistics: []types.Statistic{types.StatisticMaximum},
			StartTime: aws.Time(time.Now().Add(-time.Hour)), EndTime: aws.Time(time.Now().Add(time.Hour))})
		if err != nil || len(out.Datapoints) == 0 || *out.Datapoints[0].Maximum != want {
			t.Errorf("%s: %+v, %v; want %v", name, out, err, want)
		}
	}
}

// What is not known is missing, and what is not the keeper is silent.
func TestOnlyWhatIsKnown(t *testing.T) {
	w := New("", "quorate", "c1", nil)
	var names []string
	for _, d := range w.data(Figures{}, time.Now()) {
		names = append(names, *d.MetricName)
	}
	if got := strings.Join(names, " "); got != "FailureTolerance UnhealthyMembers" {
		t.Errorf("figures of a keeper that knows little: %s", got)
	}
	if d := w.data(Figures{Blocked: true}, time.Now()); len(d) != 1 || *d[0].MetricName != "RecoveryBlocked" || *d[0].Value != 1 {
		t.Errorf("figures of a blocked recovery: %+v", d)
	}
	p, k, _ := running(t)
	k.set(Figures{}, true)
	eventually(t, "figures", func() bool { return p.Count("PutMetricData") > 0 })
	k.set(Figures{}, false)
	eventually(t, "that it is asked", func() bool { return k.askedTimes(1) }) // and so puts nothing any more
	before := p.Count("PutMetricData")
	eventually(t, "that it is asked again", func() bool { return k.askedTimes(5) })
	if n := p.Count("PutMetricData"); n != before {
		t.Errorf("%d calls by one that is not the keeper", n-before)
	}
}

func TestAFailureIsReported(t *testing.T) {
	p, k, fails := running(t)
	k.set(Figures{}, true)
	p.Inject("PutMetricData", awsproxy.Denied)
	eventually(t, "a failure", fails.Load)
	p.Heal()
	eventually(t, "its end", func() bool { return !fails.Load() })
}
