package config

import (
	"regexp"
	"time"

	"github.com/quorate/quorate/internal/aws/firewall"
	"github.com/quorate/quorate/internal/aws/lifecycle"
)

// Cloud is what quorate does on AWS beyond finding machines; all of it needs
// --peers aws-asg:// or aws-tag://.
type Cloud struct {
	Queue      string        `env:"QUORATE_QUEUE" placeholder:"URL" help:"URL of an SQS queue that only this Auto Scaling group uses. Lifecycle hook and spot interruption messages in it make the agent react sooner. If a transition has several hooks, only those that notify this queue are completed. Default: none."`
	Cloudwatch string        `env:"QUORATE_CLOUDWATCH" placeholder:"NAMESPACE" help:"Publish metrics to this CloudWatch namespace every minute, with the dimension Cluster: BackupAge, BackupDamaged, UnshippedSeconds, Keys, FailureTolerance, DBSizePercent, UnhealthyMembers, Unrenewed, RecoveryBlocked. Default: none."`
	Firewall   string        `env:"QUORATE_FIREWALL" placeholder:"GROUP" help:"Security group, as an ID (sg-…) or a unique tag (KEY=VALUE), in which to maintain one rule for each machine of another region. With public addresses, this region's machines get rules too. Other rules are left alone. Default: none."`
	SurgeWait  time.Duration `type:"setting" env:"QUORATE_SURGE_WAIT" default:"5m" placeholder:"TIME" help:"How long a voter on a terminating machine waits for its replacement, if the group is launching one; 0 removes it at once (default ${default}). May change while running."`
	CrashLimit int           `type:"setting" env:"QUORATE_CRASH_LIMIT" default:"5" placeholder:"N" help:"After this many etcd crashes in a row, ask the Auto Scaling group to replace the machine: one at a time, and only while all other members are healthy. 0 is never (default ${default}). May change while running."`
}

var metricsNamespace = regexp.MustCompile(`^[A-Za-z0-9._/#:-]{1,255}$`)

func (c Cloud) check(p *problems) {
	if c.Queue != "" {
		p.add("queue", lifecycle.CheckQueue(c.Queue))
	}
	if c.Firewall != "" {
		_, err := firewall.Parse(c.Firewall)
		p.add("firewall", err)
	}
	if c.Cloudwatch != "" && !metricsNamespace.MatchString(c.Cloudwatch) {
		p.say("cloudwatch", "%q: want a metrics namespace, such as quorate", c.Cloudwatch)
	}
	p.notNegative("surge-wait", c.SurgeWait)
	p.notNegative("crash-limit", c.CrashLimit)
}
