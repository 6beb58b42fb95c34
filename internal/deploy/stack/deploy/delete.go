package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/cloudformation"
)

// Deletion is what the end of a stack would take, and what it would leave.
type Deletion struct {
	Region  string
	Stack   string
	StackID string
	State   string
	Goes    []string // "logical id (type) physical id", sorted
	Stays   []string // likewise: retained by the template
	Buckets []string // names of the buckets that stay
	Had     Deployed
	region  *Region
}

// Deletion finds out what the stack's end would mean. Nothing is deleted until
// Execute.
func (r *Region) Deletion(ctx context.Context, name string) (*Deletion, error) {
	found, err := r.look(ctx, name)
	if err != nil {
		return nil, err
	}
	d := &Deletion{Region: r.Name, Stack: name, StackID: aws.ToString(found.StackId), State: string(found.StackStatus), region: r}
	made, err := r.resources(ctx, d.StackID)
	if err != nil {
		return nil, err
	}
	if d.Had, err = r.Deployed(ctx, name); err != nil {
		return nil, err
	}
	for _, m := range made {
		line := strings.TrimSpace(fmt.Sprintf("%s (%s) %s", m.Logical, m.Type, m.Physical))
		switch {
		case !d.Had.Resources[m.Logical].retained():
			d.Goes = append(d.Goes, line)
		default:
			d.Stays = append(d.Stays, line)
			if m.Type == bucketType && m.Physical != "" {
				d.Buckets = append(d.Buckets, m.Physical)
			}
		}
	}
	slices.Sort(d.Goes)
	slices.Sort(d.Stays)
	return d, nil
}

// retained says that the resource outlives its stack.
func (d Declared) retained() bool { return strings.HasPrefix(d.DeletionPolicy, "Retain") }

// Execute begins the deletion and is the operation to follow.
func (d *Deletion) Execute(ctx context.Context) (Operation, error) {
	before, err := d.region.newest(ctx, d.StackID)
	if err != nil {
		return Operation{}, err
	}
	if _, err := d.region.cfn.DeleteStack(ctx, &cloudformation.DeleteStackInput{StackName: aws.String(d.StackID)}); err != nil {
		return Operation{}, fmt.Errorf("deleting stack %s in %s: %w", d.Stack, d.Region, err)
	}
	return Operation{Stack: d.Stack, StackID: d.StackID, Total: len(d.Goes), deletes: true, after: before}, nil
}
