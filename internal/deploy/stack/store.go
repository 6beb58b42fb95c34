package stack

import (
	"cmp"
	"strings"
)

// bucket holds the ledger and the backups. It is in the first region.
func (b *builder) bucket() {
	switch {
	case b.Bucket != "":
		b.output("Bucket", "Existing bucket for the ledger and backups.", b.Bucket)
	case !b.first(b.region):
		b.out.Parameters[BucketParameter] = Parameter{Type: "String", Description: "Bucket created by the first region's stack (its Bucket output)."}
		b.output("Bucket", "Ledger and backups, in the first region.", ref(BucketParameter))
	default:
		b.protectedBucket("Bucket")
		b.output("Bucket", "Ledger and backups; it stays when the stack is deleted.", ref("Bucket"))
	}
}

// copyBucket is the second store, in the second region. Its name is a parameter of every
// region's stack: the second stack needs the first one's bucket, so the first cannot wait
// for a name that CloudFormation generates in the second.
func (b *builder) copyBucket() {
	if !b.multiRegion() {
		return
	}
	b.out.Parameters[CopyParameter] = Parameter{Type: "String", Default: b.CopyBucket,
		Description: "Name of the bucket in the second region, the same for every region's stack. Without a default, choose an unused name: the second stack creates it."}
	b.output("CopyBucket", "Copy of the ledger and backups, in the second region; it stays when the stacks are deleted.", ref(CopyParameter))
	if b.CopyBucket == "" && b.position(b.region) == 1 {
		b.protectedBucket(CopyResource)
		b.out.Resources[CopyResource].Properties["BucketName"] = ref(CopyParameter)
	}
}

// protectedBucket adds a bucket and its policy. Both outlive the stack: only people delete
// backups. The store and its copy are alike, because a takeover swaps their roles.
func (b *builder) protectedBucket(id string) {
	b.add(id, "AWS::S3::Bucket", object{
		"BucketEncryption":               object{"ServerSideEncryptionConfiguration": []any{b.bucketEncryption()}},
		"OwnershipControls":              object{"Rules": []any{object{"ObjectOwnership": "BucketOwnerEnforced"}}},
		"PublicAccessBlockConfiguration": object{"BlockPublicAcls": true, "BlockPublicPolicy": true, "IgnorePublicAcls": true, "RestrictPublicBuckets": true},
		"VersioningConfiguration":        object{"Status": "Enabled"},
		"LifecycleConfiguration": object{"Rules": []any{
			object{"Id": "deleted", "Status": "Enabled", "NoncurrentVersionExpiration": object{"NoncurrentDays": b.KeepDeleted}},
			object{"Id": "leftovers", "Status": "Enabled", "ExpiredObjectDeleteMarker": true,
				"AbortIncompleteMultipartUpload": object{"DaysAfterInitiation": 2}},
		}},
		"Tags": tags(b.Stack),
	})
	b.add(id+"Rules", "AWS::S3::BucketPolicy", object{"Bucket": ref(id), "PolicyDocument": document(object{
		"Sid": "EncryptedConnectionsOnly", "Effect": "Deny", "Principal": "*", "Action": "s3:*",
		"Resource":  []any{attribute(id, "Arn"), sub("${" + id + ".Arn}/*")},
		"Condition": object{"Bool": object{"aws:SecureTransport": "false"}},
	})})
	for _, id := range []string{id, id + "Rules"} {
		b.change(id, func(r *Resource) { r.DeletionPolicy, r.UpdateReplacePolicy = "Retain", "Retain" })
	}
}

func (b *builder) bucketEncryption() object {
	if !b.ownKMSKey() {
		return object{"ServerSideEncryptionByDefault": object{"SSEAlgorithm": "AES256"}}
	}
	return object{"BucketKeyEnabled": true,
		"ServerSideEncryptionByDefault": object{"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": b.KMSKeyIn(b.region)}}
}

// bucketName is the bucket's name inside Fn::Sub.
func (b *builder) bucketName() string { return cmp.Or(b.Bucket, "${Bucket}") }

// copyName is the second bucket's name inside Fn::Sub; empty in a single stack.
func (b *builder) copyName() string {
	if !b.multiRegion() {
		return ""
	}
	return "${" + CopyParameter + "}"
}

// bucketRegion is the bucket's region inside Fn::Sub; a given bucket is in the
// stack's own, or the first of several.
func (b *builder) bucketRegion() string {
	if b.multiRegion() {
		return b.Regions[0]
	}
	return "${AWS::Region}"
}

// messages are the queue of hints (a machine comes, goes, or will be taken
// away) and who may write to it. Quorate never depends on one arriving.
func (b *builder) messages() {
	b.add("DeadLetters", "AWS::SQS::Queue", object{"MessageRetentionPeriod": 14 * 24 * 3600, "SqsManagedSseEnabled": true})
	b.add("Queue", "AWS::SQS::Queue", object{"MessageRetentionPeriod": 3600, "ReceiveMessageWaitTimeSeconds": 20, "VisibilityTimeout": 30, "SqsManagedSseEnabled": true,
		"RedrivePolicy": object{"deadLetterTargetArn": attribute("DeadLetters", "Arn"), "maxReceiveCount": 5}})
	rules := object{"SpotRule": "EC2 Spot Instance Interruption Warning", "RebalanceRule": "EC2 Instance Rebalance Recommendation"}
	for id, detail := range rules {
		b.add(id, "AWS::Events::Rule", object{
			"Description":  "Notifies quorate of: " + detail.(string) + ".",
			"EventPattern": object{"source": []any{"aws.ec2"}, "detail-type": []any{detail}},
			"Targets":      []any{object{"Id": "queue", "Arn": attribute("Queue", "Arn")}},
		})
	}
	b.add("QueueRules", "AWS::SQS::QueuePolicy", object{"Queues": []any{ref("Queue")}, "PolicyDocument": document(
		object{"Sid": "Events", "Effect": "Allow", "Principal": object{"Service": "events.amazonaws.com"}, "Action": "sqs:SendMessage", "Resource": attribute("Queue", "Arn"),
			"Condition": object{"ArnEquals": object{"aws:SourceArn": []any{attribute("SpotRule", "Arn"), attribute("RebalanceRule", "Arn")}}}},
		object{"Sid": "EncryptedConnectionsOnly", "Effect": "Deny", "Principal": "*", "Action": "sqs:*", "Resource": attribute("Queue", "Arn"),
			"Condition": object{"Bool": object{"aws:SecureTransport": "false"}}},
	)})
	b.add("HooksRole", "AWS::IAM::Role", object{
		"Description":              "Lets Auto Scaling send launch and termination notices.",
		"AssumeRolePolicyDocument": trust("autoscaling.amazonaws.com"),
		"Policies": []any{object{"PolicyName": "queue", "PolicyDocument": document(
			object{"Effect": "Allow", "Action": []any{"sqs:SendMessage", "sqs:GetQueueUrl"}, "Resource": attribute("Queue", "Arn")})}},
	})
	b.output("Queue", "Queue of instance launch and termination notices.", ref("Queue"))
}

// document is a policy document of these statements.
func document(statements ...any) object {
	return object{"Version": "2012-10-17", "Statement": statements}
}

func trust(service string) object {
	return document(object{"Effect": "Allow", "Principal": object{"Service": service}, "Action": "sts:AssumeRole"})
}

// objectOf is bucket/key of an s3:// URL; empty for any other URL.
func objectOf(url string) string {
	rest, ok := strings.CutPrefix(url, "s3://")
	if !ok {
		return ""
	}
	return rest
}
