package stack

import "time"

// Figures of the keeper in CloudWatch, under MetricsNamespace and the dimension
// Cluster.
const (
	MetricBackupAge        = "BackupAge"        // seconds since the newest full snapshot
	MetricBackupDamaged    = "BackupDamaged"    // 1: a proof has found damage, and no newer backup was restored since
	MetricUnshipped        = "UnshippedSeconds" // age of the oldest committed entry that the store lacks
	MetricFailureTolerance = "FailureTolerance" // members that may fail with a quorum left
	MetricDBSizePercent    = "DBSizePercent"    // database size, of etcd's quota
	MetricUnhealthyMembers = "UnhealthyMembers" // voters that do not answer
	MetricUnrenewed        = "Unrenewed"        // machines with a certificate that somebody has to renew
	MetricRecoveryBlocked  = "RecoveryBlocked"  // 1, from any node: there is no quorum, and impaired machines block the recovery
)

// blocked is the text of the alarm that needs a person's decision.
const blocked = "there is no quorum, and impaired instances may hold the newest writes. Try to reboot them. To give up their disks instead, " +
	"run `aws ssm start-session --target ID` for a working instance, then `sudo " + controlPath + " recover --lost IMPAIRED_ID,...`. " +
	"It shows what would be lost before it asks. `sudo " + controlPath + " explain` names the impaired instances"

// alarms tell of trouble, by topic and e-mail. They have no names, so that two
// stacks never meet. The first two regions each have a set, so that one is left when a
// region is lost; the agents publish their metrics to both.
func (b *builder) alarms() {
	if b.position(b.region) > 1 {
		return
	}
	b.add("Topic", "AWS::SNS::Topic", object{"DisplayName": "etcd cluster " + b.Stack, "Tags": tags(b.Stack)})
	if b.Email != "" {
		b.add("Subscription", "AWS::SNS::Subscription", object{"TopicArn": ref("Topic"), "Protocol": "email", "Endpoint": b.Email})
	}
	b.output("Topic", "SNS topic that receives the alarms.", ref("Topic"))

	// A figure that is missing means that no keeper works: one alarm about
	// members says so, and another about backups.
	b.alarm("UnhealthyAlarm", MetricUnhealthyMembers, "a member is unhealthy, or the leader's agent is not publishing metrics", "GreaterThanThreshold", 0, 5, "breaching")
	b.alarm("BlockedAlarm", MetricRecoveryBlocked, blocked, "GreaterThanThreshold", 0, 2, "notBreaching")
	if b.BackupInterval > 0 {
		b.alarm("BackupAlarm", MetricBackupAge, "the newest full snapshot is older than three backup intervals, or its age is not reported", "GreaterThanThreshold",
			int(3*b.BackupInterval/time.Second), 5, "breaching")
		b.alarm("DamagedAlarm", MetricBackupDamaged, "a stored backup is damaged, and no newer backup has passed a restore test yet", "GreaterThanThreshold", 0, 1, "missing")
		b.alarm("UnshippedAlarm", MetricUnshipped, "writes older than a minute are not backed up, and would be lost if all disks failed", "GreaterThanThreshold", 60, 2, "missing")
	}
	b.alarm("QuotaAlarm", MetricDBSizePercent, "the database is above 80 % of its quota; etcd refuses writes at 100 %", "GreaterThanThreshold", 80, 5, "missing")
	if b.tls() {
		b.alarm("CertificateAlarm", MetricUnrenewed, "a machine's certificate expires soon or is unusable, and must be renewed", "GreaterThanThreshold", 0, 5, "missing")
	}
	if b.Size > 1 {
		b.alarm("ToleranceAlarm", MetricFailureTolerance, "the cluster will lose quorum if one more member fails", "LessThanThreshold", 1, 5, "missing")
	}
}

func (b *builder) alarm(id, metric, what, comparison string, threshold, minutes int, missing string) {
	b.add(id, "AWS::CloudWatch::Alarm", object{
		"AlarmDescription": "etcd cluster " + b.Stack + ": " + what + ".",
		"Namespace":        MetricsNamespace, "MetricName": metric,
		"Dimensions": []any{object{"Name": "Cluster", "Value": b.Stack}},
		"Statistic":  worst(comparison), "Period": 60, "EvaluationPeriods": minutes, "DatapointsToAlarm": minutes,
		"ComparisonOperator": comparison, "Threshold": threshold, "TreatMissingData": missing,
		"AlarmActions": []any{ref("Topic")}, "OKActions": []any{ref("Topic")},
	})
	// There are no figures, and no reason for an alarm, before the first machines vote.
	b.change(id, func(r *Resource) { r.DependsOn = []string{GroupResource} })
}

// worst is the statistic that no good value of the minute can hide behind.
func worst(comparison string) string {
	if comparison == "LessThanThreshold" {
		return "Minimum"
	}
	return "Maximum"
}
