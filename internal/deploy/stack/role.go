package stack

import (
	"strings"

	"github.com/quorate/quorate/internal/sys/slice"
)

// features are what this stack's machines do to AWS.
func (b *builder) features() []Feature {
	out := []Feature{Discovery, Store, Lifecycle, Signal, Condemn, Metrics, Messages, Session}
	for _, optional := range []struct {
		wanted  bool
		feature Feature
	}{{b.HostedZoneID != "", DNS}, {b.multiRegion(), Firewall}, {b.tls(), TLS}, {b.sealed(), Sealing}, {len(b.downloads()) > 0, Install}, {b.ownKMSKey(), KMS}} {
		if optional.wanted {
			out = append(out, optional.feature)
		}
	}
	return out
}

// downloads are the objects in S3 that the machines install.
func (b *builder) downloads() []string {
	urls := []string{b.BinaryURL}
	if b.ownEtcd() {
		urls = append(urls, b.etcdURL())
	}
	return slice.Without(slice.Map(urls, objectOf), []string{""})
}

// scope is that of the machines' policy, for Fn::Sub.
func (b *builder) scope() Scope {
	regions := b.Regions
	if !b.multiRegion() {
		regions = []string{"${AWS::Region}"}
	}
	return Scope{Partition: "${AWS::Partition}", Regions: regions, Account: "${AWS::AccountId}", Stack: "${AWS::StackName}", Group: "${AWS::StackName}-" + GroupResource + "-*",
		Bucket: b.bucketName(), Copy: b.copyName(), Prefix: b.Stack, Queues: []string{"${Queue.Arn}"}, Zone: b.HostedZoneID, TLSPath: b.CAPath(), KeysPath: b.backupKeysPath(), Downloads: b.downloads(), Keys: b.keys()}
}

// role is what the machines may do: Policy's statements, no managed policy.
func (b *builder) role() {
	b.add("Role", "AWS::IAM::Role", object{
		"Description":              "What a machine of the etcd cluster may do.",
		"AssumeRolePolicyDocument": trust("ec2.amazonaws.com"),
		"Policies":                 []any{object{"PolicyName": "quorate", "PolicyDocument": inTemplate(Policy(b.scope(), b.features()...))}},
	})
	b.add("Profile", "AWS::IAM::InstanceProfile", object{"Roles": []any{ref("Role")}})
}

// inTemplate wraps in Fn::Sub whatever CloudFormation has to fill in.
func inTemplate(doc PolicyDocument) object {
	var statements []any
	for _, s := range doc.Statement {
		out := object{"Sid": s.Sid, "Effect": s.Effect, "Action": s.Action, "Resource": slice.Map(s.Resource, filled)}
		if s.Condition != nil {
			conditions := object{}
			for operator, tests := range s.Condition {
				wanted := object{}
				for key, value := range tests {
					wanted[key] = filled(value)
				}
				conditions[operator] = wanted
			}
			out["Condition"] = conditions
		}
		statements = append(statements, out)
	}
	return document(statements...)
}

func filled(text string) any {
	if strings.Contains(text, "${") {
		return sub(text)
	}
	return text
}

// KMSKeyIn is the KMS key's ARN in a region, or empty. The key of several regions is a multi-region one,
// with the same id in each.
func (p Params) KMSKeyIn(region string) string {
	if !p.ownKMSKey() {
		return ""
	}
	parts := strings.Split(p.KMSKey, ":")
	if region == "" || len(parts) < 4 {
		return p.KMSKey
	}
	parts[3] = region
	return strings.Join(parts, ":")
}

func (b *builder) keys() []string {
	return slice.Map(b.inRegions(), b.KMSKeyIn)
}
