//go:build integration

package lifecycle

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	machine "github.com/quorate/quorate/internal/aws"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/testutil/awsproxy"
	"github.com/quorate/quorate/internal/testutil/moto"
)

// logbook is a log that can be read while it is written.
type logbook struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *logbook) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

func (l *logbook) count(s string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.buf.String(), s)
}

// listening is a queue on moto that is listened to.
type listening struct {
	*testing.T
	proxy *awsproxy.Proxy
	url   string
	log   *logbook
	heard chan cluster.Notice
	sqs   *sqs.Client
	stop  context.CancelFunc
	done  chan error
}

func listen(t *testing.T) *listening {
	l := &listening{T: t, proxy: awsproxy.New(t, moto.Start(t)), log: &logbook{}, heard: make(chan cluster.Notice, 99), done: make(chan error, 1)}
	cfg, err := machine.Load(t.Context(), region)
	if err != nil {
		t.Fatal(err)
	}
	l.sqs = sqs.NewFromConfig(cfg)
	out, err := l.sqs.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: aws.String("q"), Attributes: map[string]string{"VisibilityTimeout": "0"}})
	if err != nil {
		t.Fatal(err)
	}
	l.url = *out.QueueUrl
	q := OpenQueue(l.url, slog.New(slog.NewTextHandler(l.log, nil)))
	q.wait, q.minPause, q.maxPause = 0, time.Millisecond, 10*time.Millisecond
	ctx, stop := context.WithCancel(t.Context())
	l.stop = stop
	go func() { l.done <- q.Run(ctx, func(n cluster.Notice) { l.heard <- n }) }()
	t.Cleanup(func() {
		l.stop()
		if err := <-l.done; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	return l
}

func (l *listening) eventually(what string, ok func() bool) {
	l.Helper()
	for deadline := time.Now().Add(20 * time.Second); !ok(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			l.Fatalf("never: %s", what)
		}
	}
}

// left is how many messages the queue holds, those in flight too.
func (l *listening) left() int {
	l.Helper()
	out, err := l.sqs.GetQueueAttributes(l.Context(), &sqs.GetQueueAttributesInput{QueueUrl: &l.url, AttributeNames: []types.QueueAttributeName{"All"}})
	if err != nil {
		l.Fatal(err)
	}
	n := 0
	for _, name := range []string{"ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"} {
		if out.Attributes[name] != "0" {
			n++
		}
	}
	return n
}

func TestMessagesAreHeardAndGone(t *testing.T) {
	l := listen(t)
	l.proxy.Send(region, l.url, "nonsense "+strings.Repeat("x", 5000))
	l.proxy.Send(region, l.url, trial)
	l.proxy.Send(region, l.url, strings.ReplaceAll(direct, `"g"`, `"foreign"`))
	l.proxy.Send(region, l.url, direct)
	l.proxy.Send(region, l.url, direct)
	l.proxy.Send(region, l.url, bySNS(spot))
	got := map[cluster.Notice]int{}
	for range 4 {
		select {
		case n := <-l.heard:
			got[n]++
		case <-time.After(20 * time.Second):
			t.Fatalf("heard only %v", got)
		}
	}
	const id = "i-0123456789abcdef0"
	if got[cluster.Notice{Kind: cluster.NoticeTerminating, PeerID: id, Group: "g"}] != 2 || got[cluster.Notice{Kind: cluster.NoticeSpot, PeerID: id}] != 1 ||
		got[cluster.Notice{Kind: cluster.NoticeTerminating, PeerID: id, Group: "foreign"}] != 1 { // whose it is, the agent knows
		t.Errorf("heard %v", got)
	}
	l.eventually("an empty queue", func() bool { return l.left() == 0 })
	if n := l.log.count("cannot be parsed"); n != 1 {
		t.Errorf("nonsense is logged %d times, want once", n)
	}
	if l.log.count(strings.Repeat("x", shown+1)) > 0 {
		t.Error("all of it is logged")
	}
}

func TestAQueueThatFailsIsWaitedFor(t *testing.T) {
	l := listen(t)
	for _, fault := range []awsproxy.Fault{awsproxy.Broken, awsproxy.Denied, {Status: 400, Code: "AWS.SimpleQueueService.NonExistentQueue", Message: "gone"}} {
		l.proxy.Inject("ReceiveMessage", fault)
		before := l.proxy.Count("ReceiveMessage")
		l.eventually("more attempts", func() bool { return l.proxy.Count("ReceiveMessage") > before+6 })
	}
	l.proxy.Send(region, l.url, direct)
	l.proxy.Heal()
	select {
	case <-l.heard:
	case <-time.After(20 * time.Second):
		t.Fatal("healed, and nothing is heard")
	}
}

// A message that cannot be deleted comes again; nothing ends.
func TestDeletingFails(t *testing.T) {
	l := listen(t)
	l.proxy.Inject("DeleteMessage", awsproxy.Denied)
	l.proxy.Send(region, l.url, direct)
	for range 2 {
		select {
		case <-l.heard:
		case <-time.After(20 * time.Second):
			t.Fatal("it does not come again")
		}
	}
	l.proxy.Heal()
	l.eventually("an empty queue", func() bool { return l.left() == 0 })
}
