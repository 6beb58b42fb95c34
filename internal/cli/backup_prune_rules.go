package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/plan"
)

// ruleFlags are the flags of `backup prune` that each set one rule.
var ruleFlags = []string{"backup-window", "keep-last", "keep-hourly", "keep-daily", "keep-weekly", "keep-monthly"}

// The values of pruneRules.From.
const (
	rulesGiven    = "flags"
	rulesRecorded = "agents"
	rulesOfNode   = "configuration"
	rulesDefault  = "defaults"
)

// pruneRules are the rules of one run.
type pruneRules struct {
	plan.Retention
	// From names their sources. Flags come first, and override the others.
	From []string `json:"from"`

	recorded *retention.Recorded // nil: the store has no usable record
}

// policy is what the flags, the node's configuration and the defaults say.
func (c *backupPrune) policy() plan.Retention {
	return plan.Retention{Window: c.BackupWindow, Last: c.KeepLast, Hourly: c.KeepHourly, Daily: c.KeepDaily, Weekly: c.KeepWeekly, Monthly: c.KeepMonthly}
}

func (c *backupPrune) isEveryRuleGiven() bool {
	return !slices.ContainsFunc(ruleFlags, func(flag string) bool { return !c.given[flag] })
}

// rules takes each rule that was not given from the agents' record, which may be nil. A node's
// configuration can only add to what that keeps, just as among the agents.
func (c *backupPrune) rules(recorded *retention.Recorded) pruneRules {
	own := c.policy()
	r := pruneRules{Retention: own, recorded: recorded}
	if slices.ContainsFunc(ruleFlags, func(flag string) bool { return c.given[flag] }) {
		r.From = []string{rulesGiven}
	}
	onNode := c.windowInEnv || slices.ContainsFunc(ruleFlags, func(flag string) bool { return c.inherited[flag] })
	switch {
	case c.isEveryRuleGiven():
	case recorded != nil:
		agents := recorded.Policy.Explicit()
		r.Retention, r.From = c.withGiven(agents), append(r.From, rulesRecorded)
		if both := c.withGiven(agents.Union(own)); onNode && both != r.Retention {
			r.Retention, r.From = both, append(r.From, rulesOfNode)
		}
	case onNode:
		r.From = append(r.From, rulesOfNode)
	default:
		r.From = append(r.From, rulesDefault)
	}
	return r
}

// withGiven replaces the rules that flags set.
func (c *backupPrune) withGiven(r plan.Retention) plan.Retention {
	if c.given["backup-window"] {
		r.Window = c.BackupWindow
	}
	count := func(flag string, given, otherwise int) int {
		if c.given[flag] {
			return given
		}
		return otherwise
	}
	r.Last = count("keep-last", c.KeepLast, r.Last)
	r.Hourly = count("keep-hourly", c.KeepHourly, r.Hourly)
	r.Daily = count("keep-daily", c.KeepDaily, r.Daily)
	r.Weekly = count("keep-weekly", c.KeepWeekly, r.Weekly)
	r.Monthly = count("keep-monthly", c.KeepMonthly, r.Monthly)
	return r
}

// readRules refuses a record that it cannot use, unless every rule is given.
func (c *backupPrune) readRules(ctx context.Context, st *archive.Archive) (pruneRules, error) {
	recorded, err := retention.RulesPlace{Store: st.Store, Cluster: st.Cluster, Keys: c.Sealer()}.Read(ctx)
	if err != nil && !c.isEveryRuleGiven() {
		return pruneRules{}, fmt.Errorf("nothing was deleted, because the record of the agents' retention rules cannot be used: %w\n"+
			"The agents write it again after `quorate backup create`. To prune without it, give every rule: "+
			"--backup-window, --keep-last, --keep-hourly, --keep-daily, --keep-weekly and --keep-monthly", err)
	}
	return c.rules(recorded), nil
}

// checkRules fails if the agents have begun to keep more since the preview.
func (c *backupPrune) checkRules(ctx context.Context, st *archive.Archive, shown pruneRules) error {
	now, err := c.readRules(ctx, st)
	if err == nil && !shown.Covers(now.Retention) {
		return errors.New("nothing was deleted, because the agents' retention rules have just changed; run the command again")
	}
	return err
}

// printRules says what stays, and where each rule comes from.
func printRules(out io.Writer, r pruneRules) {
	fmt.Fprintln(out, "rules: keep", describeRules(r.Retention))
	for i, from := range r.From {
		lead := "from"
		if i > 0 {
			lead = "and from"
		}
		var source string
		switch from {
		case rulesGiven:
			source = "the flags that you gave"
		case rulesRecorded:
			source = "the agents, who recorded them at " + r.recorded.At.UTC().Format(time.RFC3339)
		case rulesOfNode:
			source = "the node's configuration"
		case rulesDefault:
			source = "the default rules, because the store has no record of the agents' rules"
		}
		fmt.Fprintf(out, "  %s %s\n", lead, source)
	}
}

// warnOfRules says where the given rules keep less than the operator may expect.
func (c *backupPrune) warnOfRules(to io.Writer, r pruneRules) {
	if r.recorded != nil && !r.Covers(r.recorded.Policy) {
		fmt.Fprintln(to, "WARNING: these rules keep less than the agents, who keep", describeRules(r.recorded.Policy))
	}
}

func describeRules(r plan.Retention) string {
	if r.Explicit().Last == math.MaxInt32 {
		return "every snapshot, and the log since the oldest"
	}
	text := fmt.Sprintf("snapshots: %d newest, %d hourly, %d daily, %d weekly, %d monthly", r.Last, r.Hourly, r.Daily, r.Weekly, r.Monthly)
	if r.Window > 0 {
		return "every second of " + retention.WindowText(r.Window) + ", and these " + text
	}
	return "no window, and these " + text
}
