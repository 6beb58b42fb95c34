package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/sys/input"
)

// binaryFlags have deploy upload the machines' quorate.
type binaryFlags struct {
	Binary       string `group:"Software" placeholder:"FILE" help:"A quorate binary for the machines' architecture. It is uploaded to S3, and replaces --binary-url."`
	BinaryBucket string `group:"Software" placeholder:"NAME" help:"Existing bucket for --binary; with --regions, {region} stands for each region. Default: quorate-binaries-ACCOUNT-REGION, created if missing."`
}

// binaryUpload is a binary that is still to be uploaded. The zero value uploads nothing.
type binaryUpload struct {
	content []byte
	account string // set if the buckets are the default ones
}

// withBinary checks the flags, and points the parameters at where --binary will be. It changes nothing on AWS.
func (c awsDeployCmd) withBinary(ctx context.Context) (p stack.Params, up binaryUpload, err error) {
	if c.Binary == "" {
		if c.BinaryBucket != "" {
			return p, up, input.Bad(errors.New("binary-bucket: requires binary"))
		}
		p, err = c.checked(ctx)
		return p, up, err
	}
	if c.BinaryURL != "" || c.BinarySHA256 != "" || c.Image != "" {
		return p, up, input.Bad(errors.New("binary: cannot be used with binary-url, binary-sha256 or image"))
	}
	if up.content, err = readBinary(c.Binary); err == nil {
		err = c.CheckBinary(up.content)
	}
	if err != nil {
		return p, up, input.Bad(fmt.Errorf("binary: %s: %w", c.Binary, err))
	}
	// Bad flags are reported before AWS is asked for the default bucket's name.
	p, err = stackFlags{c.WithBinary(cmp.Or(c.BinaryBucket, "default"), up.content)}.checked(ctx)
	if err != nil || c.BinaryBucket != "" {
		return p, up, err
	}
	first, err := regionNamed(ctx, regionsOf(p.Regions)[0])
	if err != nil {
		return p, up, err
	}
	region := ""
	if len(p.Regions) == 0 {
		region = first.Name
	}
	up.account, err = first.Account(ctx)
	return p.WithBinary(stack.BinaryBucket(up.account, region), up.content), up, err
}

func readBinary(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, errors.Unwrap(err) // the caller names the file
	case !info.Mode().IsRegular():
		return nil, errors.New("not a regular file")
	}
	return os.ReadFile(path)
}

// send uploads the binary to each bucket that the machines read.
func (up binaryUpload) send(ctx context.Context, out io.Writer, p stack.Params, parts []deploy.Part) error {
	done := map[string]bool{}
	for i, name := range regionsOf(p.Regions) {
		bucket, key := p.BinaryObject(name)
		if up.content == nil || done[bucket] {
			continue
		}
		done[bucket] = true
		r := parts[i].Region
		if up.account != "" {
			if err := r.OwnBucket(ctx, up.account, bucket); err != nil {
				return fmt.Errorf("%w; to use another bucket, pass --binary-bucket", err)
			}
		}
		doing := func() string {
			return fmt.Sprintf("%s: uploading %s to %s", r.Name, humanize.IBytes(uint64(len(up.content))), bucket)
		}
		sent, err := whileLong(out, doing, func() (bool, error) { return r.Upload(ctx, bucket, key, up.content) })
		if err != nil {
			return err
		}
		did := "already uploaded"
		if sent {
			did = "uploaded"
		}
		fmt.Fprintf(out, "%s: %s s3://%s/%s\n", r.Name, did, bucket, key)
	}
	return nil
}
