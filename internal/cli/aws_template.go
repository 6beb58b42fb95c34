package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
)

// awsTemplateCmd prints what deploy would deploy.
type awsTemplateCmd struct {
	stackFlags
	Output string `short:"o" enum:"yaml,json" default:"yaml" help:"Output format: yaml or json (default ${default})."`
	Region string `placeholder:"REGION" help:"With --regions: the region whose template to print."`
}

func (c awsTemplateCmd) Run(ctx context.Context, to streams) error {
	p, err := c.checked(ctx)
	if err != nil {
		return err
	}
	if len(p.Regions) > 0 && c.Region == "" {
		return input.Bad(fmt.Errorf("region: not given: want one of %s", strings.Join(p.Regions, ", ")))
	}
	if len(p.Regions) == 0 {
		c.Region = "" // a single stack's template is the same in every region
	}
	if err := p.RefuseNew(); err != nil { // it reads no stack, so the flags must choose
		return input.Bad(err)
	}
	t, err := p.Template(c.Region)
	if err != nil {
		return input.Bad(err)
	}
	render := t.YAML
	if c.Output == "json" {
		render = t.JSON
	}
	text, err := render()
	if err != nil {
		return err
	}
	_, err = to.out.Write(text)
	return err
}

// awsIAMPolicyCmd prints what an agent needs, for those who make the role
// themselves.
type awsIAMPolicyCmd struct {
	Features  []string `placeholder:"FEATURES" default:"discovery,store,lifecycle,signal,condemn,metrics,messages" help:"Features in use, from: ${features} (default ${default})."`
	Output    string   `short:"o" enum:"json" default:"json" help:"Output format: only json."`
	Explain   bool     `help:"Explain each statement instead of printing JSON."`
	Partition string   `default:"aws" placeholder:"NAME" help:"AWS partition: aws, aws-cn or aws-us-gov (default ${default})."`
	Region    []string `placeholder:"REGIONS" default:"REGION" help:"Regions of the machines."`
	Account   string   `placeholder:"ID" default:"ACCOUNT" help:"AWS account ID."`
	Stack     string   `placeholder:"NAME" default:"STACK" help:"CloudFormation stack to signal, and value of the security groups' tag."`
	Group     string   `placeholder:"NAME" default:"GROUP" help:"Auto Scaling group; may contain *."`
	Bucket    string   `placeholder:"NAME" default:"BUCKET" help:"Bucket of the agents' --store."`
	Copy      string   `name:"copy-bucket" placeholder:"NAME" help:"Bucket of --backup-copy, with the same prefix. Default: none."`
	Prefix    string   `placeholder:"PREFIX" default:"CLUSTER" help:"Key prefix in the bucket: the store's prefix, if any, followed by the cluster's name."`
	Queue     string   `placeholder:"NAME" default:"QUEUE" help:"SQS queue of the agents' --queue."`
	ZoneID    string   `name:"hosted-zone-id" placeholder:"ID" default:"ZONE" help:"Route 53 hosted zone of the agents' --dns."`
	TLS       string   `name:"tls" placeholder:"/PATH" default:"/PATH" help:"Parameter Store path of the CA."`
	Keys      string   `name:"backup-keys" placeholder:"/PATH" default:"/PATH" help:"Parameter Store path of the backup keys."`
	Download  []string `placeholder:"BUCKET/KEY" default:"BUCKET/KEY" help:"S3 objects that the machines download."`
	KMSKey    []string `name:"kms-key" placeholder:"ARN" default:"KEY" help:"KMS keys that the machines use."`
}

func (c awsIAMPolicyCmd) Run(to streams) error {
	var features []stack.Feature
	for _, name := range c.Features {
		f := stack.Feature(name)
		if !slices.Contains(stack.Features(), f) {
			return input.Bad(fmt.Errorf("features: %q: want some of %s", name, featureNames()))
		}
		features = append(features, f)
	}
	at := stack.Scope{Partition: c.Partition, Regions: c.Region, Account: c.Account, Stack: c.Stack, Group: c.Group, Bucket: c.Bucket, Copy: c.Copy, Prefix: strings.Trim(c.Prefix, "/"),
		Queues: c.queues(), Zone: c.ZoneID, TLSPath: c.TLS, KeysPath: c.Keys, Downloads: c.Download, Keys: c.KMSKey}
	doc := stack.Policy(at, features...)
	if c.Explain {
		return explainPolicy(to.out, doc)
	}
	if err := writeJSON(to.out, doc); err != nil {
		return fmt.Errorf("writing the policy: %w", err)
	}
	if words := doc.Placeholders(); len(words) > 0 {
		fmt.Fprintf(to.err, "quorate: replace %s, or give the flags for them (--help)\n", strings.Join(words, ", "))
	}
	return nil
}

func (c awsIAMPolicyCmd) queues() []string {
	return slice.Map(c.Region, func(region string) string {
		return strings.Join([]string{"arn", c.Partition, "sqs", region, c.Account, c.Queue}, ":")
	})
}

func explainPolicy(out io.Writer, doc stack.PolicyDocument) error {
	for _, s := range doc.Statement {
		if _, err := fmt.Fprintf(out, "%s: %s\n  %s\n  on %s\n", s.Sid, s.Why, strings.Join(s.Action, ", "), strings.Join(s.Resource, ", ")); err != nil {
			return err
		}
	}
	return nil
}

func featureNames() string { return strings.Join(texts(stack.Features()), ", ") }
