package stack

import (
	"maps"
	"slices"
	"strconv"
)

// launch is how a machine is made.
func (b *builder) launch() error {
	data, err := b.userData()
	if err != nil {
		return err
	}
	if err := b.checkSize(data); err != nil {
		return err
	}
	hops := 1
	if b.Image != "" {
		hops = 2 // a container is one hop further from the metadata service
	}
	disk := object{"VolumeType": "gp3", "VolumeSize": b.VolumeSize, "Encrypted": true, "DeleteOnTermination": true}
	root := object{"VolumeType": "gp3", "VolumeSize": 8, "Encrypted": true} // it holds the TLS and backup keys
	if b.ownKMSKey() {
		disk["KmsKeyId"], root["KmsKeyId"] = b.KMSKeyIn(b.region), b.KMSKeyIn(b.region)
	}
	disks := []any{object{"DeviceName": "/dev/sdf", "Ebs": disk}}
	if b.AMI == "" { // another image's root device and size are unknown, and a wrong guess fails the launch
		disks = append(disks, object{"DeviceName": "/dev/xvda", "Ebs": root})
	}
	machine := object{
		"ImageId":             ref("Image"),
		"InstanceType":        b.InstanceType,
		"IamInstanceProfile":  object{"Arn": attribute("Profile", "Arn")},
		"MetadataOptions":     object{"HttpEndpoint": "enabled", "HttpTokens": "required", "HttpPutResponseHopLimit": hops},
		"SecurityGroupIds":    []any{attribute("MachinesFirewall", "GroupId")},
		"BlockDeviceMappings": disks,
		"UserData":            object{"Fn::Base64": sub(marked(data))},
		"TagSpecifications":   []any{object{"ResourceType": "instance", "Tags": tags(b.Stack)}, object{"ResourceType": "volume", "Tags": tags(b.Stack)}},
	}
	if b.KeyPair != "" {
		machine["KeyName"] = b.KeyPair
	}
	b.add(LaunchResource, "AWS::EC2::LaunchTemplate", object{"LaunchTemplateData": machine})
	return nil
}

// Time limits of a machine on its way in and out, in seconds. A machine that
// never votes is abandoned; one that leaves is held by the agents' heartbeats,
// and goes by itself when none is left to beat. AWS ends a hook after 100
// timeouts, whatever the heartbeats.
const (
	launchingTime   = 30 * 60
	terminatingTime = 10 * 60
	// warmupTime lets the load balancer register a machine before an instance refresh, which reads no signals, goes on.
	warmupTime = 5 * 60
)

// group is the Auto Scaling group. Its health is EC2's alone: a load balancer's
// verdict would end every machine, and its data, when a quorum is lost. A bad
// machine is condemned by quorate.
func (b *builder) group() {
	size := b.sizeIn(b.region)
	hook := func(name, transition, otherwise string, limit int) object {
		return object{"LifecycleHookName": name, "LifecycleTransition": "autoscaling:EC2_INSTANCE_" + transition, "DefaultResult": otherwise, "HeartbeatTimeout": limit,
			"NotificationTargetARN": attribute("Queue", "Arn"), "RoleARN": attribute("HooksRole", "Arn")}
	}
	b.out.Resources[GroupResource] = Resource{
		Type:      "AWS::AutoScaling::AutoScalingGroup",
		DependsOn: slices.Concat([]string{"MembersRule", "MembersEgress", "HealthRule", "BalancerRule", "QueueRules", "Listener"}, b.routes(), slices.Sorted(maps.Keys(b.openings()))),
		Properties: object{
			"MinSize": strconv.Itoa(size), "MaxSize": strconv.Itoa(size + 1), "DesiredCapacity": strconv.Itoa(size),
			"LaunchTemplate":        object{"LaunchTemplateId": ref(LaunchResource), "Version": attribute(LaunchResource, "LatestVersionNumber")},
			"VPCZoneIdentifier":     b.subnets(),
			"TargetGroupARNs":       []any{ref("Targets")},
			"DefaultInstanceWarmup": warmupTime,
			"HealthCheckType":       "EC2",
			"TerminationPolicies":   []any{"OldestLaunchTemplate", "OldestInstance"},
			"LifecycleHookSpecificationList": []any{
				hook("launching", "LAUNCHING", "ABANDON", launchingTime),
				hook("terminating", "TERMINATING", "CONTINUE", terminatingTime),
			},
			"InstanceMaintenancePolicy": object{"MinHealthyPercentage": 100, "MaxHealthyPercentage": 100 + (99+size)/size},
			"Tags":                      []any{object{"Key": "Name", "Value": b.Stack, "PropagateAtLaunch": true}},
		},
		CreationPolicy: object{"ResourceSignal": object{"Count": size, "Timeout": "PT30M"}},
		UpdatePolicy: object{
			"AutoScalingRollingUpdate": object{"MinInstancesInService": size, "MaxBatchSize": 1, "WaitOnResourceSignals": true, "PauseTime": "PT30M",
				"SuspendProcesses": []any{"AZRebalance", "AlarmNotification", "HealthCheck", "ReplaceUnhealthy", "ScheduledActions"}},
		},
	}
	b.output("Group", "Auto Scaling group of the machines.", ref(GroupResource))
}
