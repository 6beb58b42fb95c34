package deploy

import (
	"context"
	"fmt"
	"path"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ssm"
	"github.com/aws/aws-sdk-go-v2/service/ssm/types"

	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/failure"
	"github.com/quorate/quorate/internal/sys/slice"
)

// Parameters is one path in a region's Parameter Store. Like questions, it holds methods and no client.
type Parameters struct {
	region, path string
	kmsKey       *string
	get          call[ssm.GetParametersInput, ssm.GetParametersOutput, ssm.Options]
	put          call[ssm.PutParameterInput, ssm.PutParameterOutput, ssm.Options]
}

// Parameters are those below a path. New ones are encrypted with kmsKey, or with AWS's key if that is empty.
func (r *Region) Parameters(below, kmsKey string) *Parameters {
	c := ssm.NewFromConfig(r.cfg)
	p := &Parameters{region: r.Name, path: below, get: c.GetParameters, put: c.PutParameter}
	if kmsKey != "" {
		p.kmsKey = &kmsKey
	}
	return p
}

func (p *Parameters) String() string { return p.path + " in " + p.region }

// Read returns those of at most ten parameters that exist, decrypted.
func (p *Parameters) Read(ctx context.Context, names ...string) (map[string]string, error) {
	in := &ssm.GetParametersInput{WithDecryption: aws.Bool(true)}
	in.Names = slice.Map(names, func(name string) string { return p.path + "/" + name })
	out, err := p.get(ctx, in)
	if err != nil {
		return nil, fmt.Errorf("reading the parameters below %s: %w", p, err)
	}
	found := map[string]string{}
	for _, one := range out.Parameters {
		found[path.Base(aws.ToString(one.Name))] = aws.ToString(one.Value)
	}
	return found, nil
}

// Create stores a SecureString unless the parameter exists, and returns what is there afterwards.
func (p *Parameters) Create(ctx context.Context, name, value string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	in := &ssm.PutParameterInput{Name: aws.String(p.path + "/" + name), Value: &value, Type: types.ParameterTypeSecureString, KeyId: p.kmsKey,
		Overwrite: aws.Bool(false), Description: aws.String("A key of an etcd cluster that quorate runs. Keep it for as long as the cluster's backups.")}
	for {
		_, err := p.put(ctx, in)
		if err == nil {
			return value, nil
		}
		if code := failure.AWSCode(err); code != "ParameterAlreadyExists" && code != "TooManyUpdates" {
			return "", fmt.Errorf("creating parameter %s below %s: %w", name, p, err)
		}
		if found, err := p.Read(ctx, name); err != nil || found[name] != "" {
			return found[name], err
		}
		if err := clock.Sleep(ctx, time.Second); err != nil { // another deployment's write does not show yet
			return "", fmt.Errorf("reading parameter %s below %s, which exists: %w", name, p, err)
		}
	}
}
