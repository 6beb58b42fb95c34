package stack

// Feature is a part of quorate that calls AWS, and so needs permissions.
type Feature string

// The features, by the part of quorate that makes the calls.
const (
	Discovery Feature = "discovery" // --peers aws-asg:// and aws-tag://
	Store     Feature = "store"     // --store s3://
	Lifecycle Feature = "lifecycle" // holding and releasing machines by their group's hooks
	Signal    Feature = "signal"    // telling CloudFormation that a machine is ready, or that its setup failed
	Condemn   Feature = "condemn"   // asking the group to replace a machine with a bad disk
	Metrics   Feature = "metrics"   // CloudWatch figures
	Messages  Feature = "messages"  // the queue of hints
	DNS       Feature = "dns"       // records in Route 53
	Firewall  Feature = "firewall"  // rules for the machines of another region
	TLS       Feature = "tls"       // a stack's machines reading their certificate authority
	Sealing   Feature = "sealing"   // a stack's machines reading the keys of their backups
	Install   Feature = "install"   // a stack's machines downloading quorate or etcd from S3
	KMS       Feature = "kms"       // a key of your own for the bucket and the authority's key
	Session   Feature = "session"   // an operator's shell on a stack's machine, through Session Manager
)

// Features are all of them, in the order of a policy.
func Features() []Feature {
	return []Feature{Discovery, Store, Lifecycle, Signal, Condemn, Metrics, Messages, DNS, Firewall, TLS, Sealing, Install, KMS, Session}
}

// permission is one statement of a policy. Resources and conditions hold the
// placeholders of Scope in braces.
type permission struct {
	sid       string
	why       string
	actions   []string
	resources []string
	condition map[string]map[string]string
}

// permissions are what each feature does to AWS: the actions that the code
// calls, no others, each on as few resources as IAM can name.
var permissions = map[Feature][]permission{
	Discovery: {{
		sid: "FindMachines", why: "list the group's instances and their states; IAM cannot scope these to a resource",
		actions:   []string{"autoscaling:DescribeAutoScalingGroups", "autoscaling:DescribeAutoScalingInstances", "ec2:DescribeInstances"},
		resources: []string{"*"},
	}},
	Store: {{
		sid: "ReadAndWriteStore", why: "read and write the ledger and backups; delete backups past their retention, and the parts of a failed upload",
		actions:   []string{"s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"},
		resources: []string{"arn:{partition}:s3:::{bucket}/{prefix}/*"},
	}, {
		sid: "ListStore", why: "list backups",
		actions:   []string{"s3:ListBucket"},
		resources: []string{"arn:{partition}:s3:::{bucket}"},
		condition: map[string]map[string]string{"StringLike": {"s3:prefix": "{prefix}/*"}},
	}, {
		// Ceph's developers report that S3 checks a missing object with its key as the prefix, so that ListStore
		// would do. Nobody has tested that with quorate, and if it is wrong, no cluster can bootstrap.
		// StringLikeIfExists would cover both statements, but MinIO rejects it.
		sid: "SeeMissingObjects", why: "without it, a store may report a missing object as access denied; it also allows listing the names of all objects in the bucket, but not reading them",
		actions:   []string{"s3:ListBucket"},
		resources: []string{"arn:{partition}:s3:::{bucket}"},
		condition: map[string]map[string]string{"Null": {"s3:prefix": "true"}},
	}},
	Lifecycle: {{
		sid: "FindHooks", why: "list the group's lifecycle hooks; IAM cannot scope it to a resource",
		actions:   []string{"autoscaling:DescribeLifecycleHooks"},
		resources: []string{"*"},
	}, {
		sid: "HoldAndReleaseMachines", why: "put an instance in service once it is a voter, abandon one whose setup failed, and let one terminate once its member is removed",
		actions:   []string{"autoscaling:RecordLifecycleActionHeartbeat", "autoscaling:CompleteLifecycleAction"},
		resources: []string{groupARN},
	}},
	Signal: {{
		sid: "ReadTargetHealth", why: "wait until the load balancer sends the instance traffic; IAM cannot scope it to a resource",
		actions:   []string{"elasticloadbalancing:DescribeTargetHealth"},
		resources: []string{"*"},
	}, {
		sid: "SignalStack", why: "let a stack update continue once an instance serves clients",
		actions:   []string{"cloudformation:SignalResource"},
		resources: []string{"arn:{partition}:cloudformation:{region}:{account}:stack/{stack}/*"},
	}},
	Condemn: {{
		sid: "CondemnMachine", why: "have the group replace an instance whose disk is failing",
		actions:   []string{"autoscaling:SetInstanceHealth"},
		resources: []string{groupARN},
	}},
	Metrics: {{
		sid: "PutFigures", why: "publish metrics for alarms, such as backup age and failure tolerance; scoped by namespace, because metrics have no ARN",
		actions:   []string{"cloudwatch:PutMetricData"},
		resources: []string{"*"},
		condition: map[string]map[string]string{"StringEquals": {"cloudwatch:namespace": MetricsNamespace}},
	}},
	Messages: {{
		sid: "ReadHints", why: "receive notices of instance launches, terminations and spot interruptions",
		actions:   []string{"sqs:ReceiveMessage", "sqs:DeleteMessage"},
		resources: []string{"{queue}"},
	}},
	DNS: {{
		sid: "FindZone", why: "find the hosted zone by name and track changes; IAM cannot scope these to a resource in advance",
		actions:   []string{"route53:ListHostedZonesByName", "route53:GetChange"},
		resources: []string{"*"},
	}, {
		sid: "KeepRecords", why: "manage the cluster's DNS records in its zone",
		actions:   []string{"route53:ListResourceRecordSets", "route53:ChangeResourceRecordSets"},
		resources: []string{"arn:{partition}:route53:::hostedzone/{zone}"},
	}},
	Firewall: {{
		sid: "FindFirewall", why: "list security group rules; IAM cannot scope it to a resource",
		actions:   []string{"ec2:DescribeSecurityGroups"},
		resources: []string{"*"},
	}, {
		sid: "KeepFirewall", why: "manage rules for the other region's instances, only in the cluster's own security groups",
		actions:   []string{"ec2:AuthorizeSecurityGroupIngress", "ec2:RevokeSecurityGroupIngress"},
		resources: []string{"arn:{partition}:ec2:{region}:{account}:security-group/*"},
		condition: map[string]map[string]string{"StringEquals": {"aws:ResourceTag/" + FirewallTag: "{stack}"}},
	}},
	TLS: {{
		sid: "ReadAuthority", why: "read the certificate authority (CA) that signs this instance's certificate at boot",
		actions:   []string{"ssm:GetParameter"},
		resources: []string{"arn:{partition}:ssm:{region}:{account}:parameter{tls}/*"},
	}},
	Sealing: {{
		sid: "ReadBackupKeys", why: "read the keys that decrypt and sign backups, at boot",
		actions:   []string{"ssm:GetParameter"},
		resources: []string{"arn:{partition}:ssm:{region}:{account}:parameter{keys}/*"},
	}},
	Install: {{
		sid: "Download", why: "download the software that the instance installs at boot",
		actions:   []string{"s3:GetObject"},
		resources: []string{"arn:{partition}:s3:::{download}"},
	}},
	KMS: {{
		sid: "UseKey", why: "use the KMS key that encrypts the bucket, the CA key and the backup keys",
		actions:   []string{"kms:Decrypt", "kms:GenerateDataKey"},
		resources: []string{"{key}"},
	}},
	Session: {{
		sid: "AcceptSessions", why: "let an operator open a shell with Session Manager, to run quorate recover; IAM cannot scope the channels to a resource",
		actions: []string{"ssm:UpdateInstanceInformation", "ssmmessages:CreateControlChannel", "ssmmessages:CreateDataChannel",
			"ssmmessages:OpenControlChannel", "ssmmessages:OpenDataChannel"},
		resources: []string{"*"},
	}},
}

// groupARN matches the stack's groups: CloudFormation names a group after its
// stack and logical id. Its real name cannot stand here: the group's machines
// need the policy before the group is done.
const groupARN = "arn:{partition}:autoscaling:{region}:{account}:autoScalingGroup:*:autoScalingGroupName/{group}"

// MetricsNamespace is where quorate's CloudWatch figures are, under the
// dimension Cluster.
const MetricsNamespace = "quorate"
