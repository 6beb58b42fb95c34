package deploy

import (
	"context"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/cloudformation"
	"github.com/aws/aws-sdk-go-v2/service/cloudformation/types"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	s3types "github.com/aws/aws-sdk-go-v2/service/s3/types"
	"go.yaml.in/yaml/v4"
)

// Deployed is what a stack was last given. It is zero where there is no stack.
type Deployed struct {
	Parameters map[string]string
	Outputs    map[string]string
	Resources  map[string]Declared // by logical id
}

// Declared is a resource as a template describes it.
type Declared struct {
	Type           string         `yaml:"Type"`
	DeletionPolicy string         `yaml:"DeletionPolicy"`
	Properties     map[string]any `yaml:"Properties"`
}

// Deployed reads a stack's parameters and template. A missing stack is no error.
func (r *Region) Deployed(ctx context.Context, name string) (Deployed, error) {
	found, err := r.look(ctx, name)
	switch {
	case errors.Is(err, ErrNoStack), found.StackStatus == types.StackStatusReviewInProgress:
		return Deployed{}, nil
	case err != nil:
		return Deployed{}, err
	}
	out, err := r.cfn.GetTemplate(ctx, &cloudformation.GetTemplateInput{StackName: found.StackId, TemplateStage: types.TemplateStageOriginal})
	if err != nil {
		return Deployed{}, fmt.Errorf("reading the template of stack %s in %s: %w", name, r.Name, err)
	}
	d := Deployed{Parameters: map[string]string{}, Outputs: outputsOf(found)}
	for _, p := range found.Parameters {
		d.Parameters[aws.ToString(p.ParameterKey)] = aws.ToString(p.ParameterValue)
	}
	if d.Resources, err = declared(aws.ToString(out.TemplateBody)); err != nil {
		return Deployed{}, fmt.Errorf("reading the template of stack %s in %s: %w", name, r.Name, err)
	}
	return d, nil
}

func outputsOf(s types.Stack) map[string]string {
	all := map[string]string{}
	for _, o := range s.Outputs {
		all[aws.ToString(o.OutputKey)] = aws.ToString(o.OutputValue)
	}
	return all
}

// declared reads the resources of a template. JSON is YAML too.
func declared(template string) (map[string]Declared, error) {
	var t struct {
		Resources map[string]Declared `yaml:"Resources"`
	}
	err := yaml.Unmarshal([]byte(template), &t)
	return t.Resources, err
}

// HasBucket says whether the bucket exists. One in another region or account is an error.
func (r *Region) HasBucket(ctx context.Context, bucket string) (bool, error) {
	_, err := r.s3.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: aws.String(bucket)})
	switch _, missing := errors.AsType[*s3types.NotFound](err); {
	case missing:
		return false, nil
	case err != nil:
		return false, fmt.Errorf("looking for bucket %s in %s: %w", bucket, r.Name, err)
	}
	return true, nil
}
