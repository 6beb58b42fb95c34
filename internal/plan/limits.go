package plan

import (
	"cmp"
	"math"
	"strconv"
	"time"

	"github.com/quorate/quorate/internal/cluster"
)

// This file converts between settings and cluster.Limits. Agents exchange these keys, so they never change.
const (
	limitSize            = "size"
	limitDeadAfter       = "dead-after"
	limitLearnerPatience = "learner-patience"
	limitCrashes         = "crash-limit"
	limitCompaction      = "compaction-keep"
	limitRecovery        = "auto-recover"
	limitLast            = "backup-keep"
	limitHourly          = "backup-keep-hourly"
	limitDaily           = "backup-keep-daily"
	limitWeekly          = "backup-keep-weekly"
	limitMonthly         = "backup-keep-monthly"
	limitWindow          = "backup-window"
)

// OwnLimits returns what this node's settings allow. It has no size while `--size auto` has no answer.
func OwnLimits(o Observation, keep Retention) cluster.Limits {
	s, l := o.Settings, keep.limits()
	if s.BackupOnly {
		return l
	}
	l[limitDeadAfter], l[limitLearnerPatience] = int64(s.DeadAfter), int64(s.LearnerPatience)
	l[limitCrashes], l[limitCompaction] = zeroIsNoLimit(s.CrashLimit), zeroIsNoLimit(s.Care.CompactKeep)
	if l[limitRecovery] = cluster.NoLimit; s.AutoRecover {
		l[limitRecovery] = 0
	}
	if !s.AutoSize || o.Size() > 0 {
		l[limitSize] = zeroIsNoLimit(o.Size())
	}
	return l
}

// withLimits returns s with the values in l, except for the size.
func (s Settings) withLimits(l cluster.Limits) Settings {
	s.DeadAfter, s.LearnerPatience = time.Duration(l[limitDeadAfter]), time.Duration(l[limitLearnerPatience])
	s.CrashLimit, s.Care.CompactKeep = int(noLimitIsZero(l[limitCrashes])), time.Duration(noLimitIsZero(l[limitCompaction]))
	s.AutoRecover = l[limitRecovery] == 0
	return s
}

func (r Retention) limits() cluster.Limits {
	l := cluster.Limits{limitLast: int64(r.Last), limitHourly: int64(r.Hourly), limitDaily: int64(r.Daily), limitWeekly: int64(r.Weekly), limitMonthly: int64(r.Monthly)}
	l[limitWindow] = int64(r.Window)
	if r.empty() {
		l[limitLast] = cluster.NoLimit
	}
	return l
}

func retentionOf(l cluster.Limits) Retention {
	return Retention{Last: int(min(l[limitLast], math.MaxInt32)), Hourly: int(l[limitHourly]), Daily: int(l[limitDaily]), Weekly: int(l[limitWeekly]), Monthly: int(l[limitMonthly]),
		Window: time.Duration(l[limitWindow])}
}

// Explicit returns the same rules with the greatest Last, if they are all zero and so keep every snapshot.
func (r Retention) Explicit() Retention { return retentionOf(r.limits()) }

// Union returns the greater of each rule, as AgreedRetention does for the voters.
func (r Retention) Union(other Retention) Retention {
	all := r.limits()
	for flag, n := range other.limits() {
		all[flag] = max(all[flag], n)
	}
	return retentionOf(all)
}

// Covers reports that no rule of other is greater.
func (r Retention) Covers(other Retention) bool { return r.Union(other) == r.Explicit() }

func zeroIsNoLimit[N int | time.Duration](n N) int64 { return cmp.Or(int64(n), cluster.NoLimit) }

func noLimitIsZero(n int64) int64 {
	if n == cluster.NoLimit {
		return 0
	}
	return n
}

// flagValue spells a limit as its flag takes it.
func flagValue(flag string, n int64) string {
	switch flag {
	case limitRecovery:
		return strconv.FormatBool(n == 0)
	case limitDeadAfter, limitLearnerPatience, limitCompaction, limitWindow:
		return time.Duration(noLimitIsZero(n)).String()
	}
	return strconv.FormatInt(noLimitIsZero(n), 10)
}
