package plan

import (
	"cmp"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/cluster"
)

func TestChooseEtcd(t *testing.T) {
	resume, hop := StartEtcd{State: "resume"}, StartEtcd{State: "resume", Version: v37}
	for name, c := range map[string]struct {
		step                    StartEtcd
		named, all, ran, silent string
		failed                  bool
		want                    string // the version, or the start of the refusal
		askAgain                bool
	}{
		"what ran last":                   {step: resume, named: "3.6.14 3.7.3", ran: "3.6.14", want: "3.6.14"},
		"a new URL":                       {step: resume, named: "3.7.3", all: "3.7.3 3.6.14", ran: "3.6.14", want: "3.7.3"},
		"a new URL that cannot continue":  {step: resume, named: "3.7.3", all: "3.7.3 3.6.10", ran: "3.6.10", want: "3.6.10"},
		"a new URL that failed in a roll": {step: resume, named: "3.7.3", all: "3.7.3 3.6.14", ran: "3.6.14", failed: true, want: "3.6.14"},
		"none can continue":               {step: resume, named: "3.7.3", ran: "3.6.10", want: "etcd 3.6.10 ran last"},
		"silent, beside what ran last":    {step: resume, named: "3.6.14", ran: "3.6.14", silent: "/x", want: "3.6.14"},
		"silent, beside another patch":    {step: resume, named: "3.6.14", ran: "3.6.12", silent: "/x", want: "3.6.14", askAgain: true},
		"silent, beside the next minor":   {step: resume, named: "3.7.3", ran: "3.6.14", silent: "/x", want: "/x does not report its version", askAgain: true},
		"silent, beside one that cannot":  {step: resume, named: "3.7.3", ran: "3.6.10", silent: "/x", want: "/x does not report its version", askAgain: true},
		"silent, and nothing is recorded": {step: resume, named: "3.7.3", silent: "/x", want: "3.7.3", askAgain: true},
		"silent, beside the roll's":       {step: hop, named: "3.7.3", ran: "3.6.14", silent: "/x", want: "3.7.3"},
		"silent, on an empty disk":        {step: StartEtcd{State: "new"}, named: "3.7.3", silent: "/x", want: "3.7.3"},
	} {
		var o Observation
		o.Process.Binaries = Binaries{versions(c.named), versions(cmp.Or(c.all, c.named)), c.silent}
		if o.Process.LastRun.Version, _ = cluster.ParseVersion(c.ran); c.failed {
			o.Process.Rolled.Failed = &cluster.RollFailure{}
		}
		got := ChooseEtcd(o, c.step)
		right := got.Version.String() == c.want || got.Version.Zero() && strings.HasPrefix(got.Why, "cannot start etcd: "+c.want)
		if !right || got.AskAgain != c.askAgain || !got.Among.Equal(o.Process.Binaries) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestEtcdAfterTurn(t *testing.T) {
	for has, want := range map[string]cluster.Version{"3.6.14 3.7.3": v37, "3.6.14": {}} {
		o := Observation{Process: Process{Stale: cluster.Stale{Roll: 4}, LastRun: LastRun{Version: v36}, Binaries: Binaries{Named: versions(has)}}}
		o.Ledger.Roll = cluster.Known(cluster.Roll{Number: 4, Hop: v37})
		if d := WithStepData(o, do(VerbTurn, "restart_now", nil, StopEtcd{})); d.Resumes.Version != want {
			t.Errorf("with %s: %+v", has, d.Resumes)
		}
		if d := WithStepData(o, do(VerbFence, "epoch_superseded", nil, StopEtcd{})); d.Resumes != nil {
			t.Errorf("with %s, a fence waits for %+v", has, d.Resumes)
		}
	}
}
