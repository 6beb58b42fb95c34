package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/cloudformation/types"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/ssm"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/keys"
	"github.com/quorate/quorate/internal/sys/clock"
)

// leastDeletionTime keeps a short PATIENCE from leaving a stack behind.
const leastDeletionTime = 90 * time.Minute

// unterminated are the states of an instance that still exists.
var unterminated = []string{"pending", "running", "shutting-down", "stopping", "stopped"}

// deletion remembers what it has found, because a deleted stack cannot be found by its name.
type deletion struct {
	*trial
	stackID string
	forced  bool // it has terminated machines that held up the stack's deletion
}

// deleteEverything deletes the stack, its bucket, its keys and the binaries, and sees that each is gone.
func (t *trial) deleteEverything(ctx context.Context) (string, error) {
	t.say("Ctrl-C does not stop the deletion. To give up and delete the rest yourself, press Ctrl-\\.")
	if err := clock.Sleep(ctx, t.every); err != nil { // an interrupted deploy may have a request under way
		return "", err
	}
	d := &deletion{trial: t}
	limit := max(2*t.patience, leastDeletionTime)
	if err := t.await(ctx, limit, "the stack to be deleted", d.deleteStack); err != nil {
		return "", err // a stack that still runs needs its bucket and its binary
	}
	if err := errors.Join(t.await(ctx, limit, "the stack's bucket to be deleted", d.deleteBucket),
		t.await(ctx, limit, "the keys to be deleted", t.deleteKeys),
		t.await(ctx, limit, "the binaries to be deleted", t.deleteBinaries)); err != nil {
		return "", err
	}
	t.deleted = true
	switch {
	case d.forced:
		return "", errors.New("everything is gone, but only after the machines were terminated by force")
	case d.stackID == "":
		return "no stack was created, and no binary remains", nil
	}
	return "the stack, its machines, its bucket, its keys and the binaries are gone", nil
}

// deleteStack is one attempt. CloudFormation refuses a deletion during an update.
func (d *deletion) deleteStack(ctx context.Context) error {
	state, err := d.look(ctx)
	switch {
	case err != nil:
		return err
	case state == "":
		return d.checkNoMachines(ctx)
	case strings.HasPrefix(string(state), "UPDATE_") && strings.HasSuffix(string(state), "_IN_PROGRESS"):
		return fmt.Errorf("it is in %s, which must end first", state)
	case state == types.StackStatusDeleteInProgress:
		// An earlier attempt has run out of time. Agents hold a machine that may have the newest writes for many hours.
		if err := d.terminateHeld(ctx); err != nil {
			return err
		}
	}
	if err := d.runAWS(ctx, d.patience/2, "delete"); err != nil {
		return err
	}
	if state, err = d.look(ctx); err != nil {
		return err
	} else if state != "" {
		return fmt.Errorf("it is in %s", state)
	}
	return d.checkNoMachines(ctx)
}

// look returns the stack's state, and notes its ID and its bucket.
func (d *deletion) look(ctx context.Context) (types.StackStatus, error) {
	id, state, err := d.describeStack(ctx)
	if err != nil || state == "" {
		return "", err
	}
	d.stackID = id
	return state, d.findBucket(ctx)
}

// findBucket also asks a deleted stack, whose bucket may have been created after the deletion began.
func (d *deletion) findBucket(ctx context.Context) error {
	if d.stackID == "" || d.bucket != "" {
		return nil
	}
	buckets, err := d.resources(ctx, d.stackID, bucketType)
	if len(buckets) > 0 {
		d.bucket = buckets[0]
	}
	if isNoStack(err) {
		return nil
	}
	return err
}

func (d *deletion) terminateHeld(ctx context.Context) error {
	held, err := d.instances(ctx, "running")
	if err != nil || len(held) == 0 {
		return err
	}
	d.forced = true
	return d.terminate(ctx, held)
}

func (d *deletion) checkNoMachines(ctx context.Context) error {
	left, err := d.instances(ctx, unterminated...)
	if err == nil && len(left) > 0 {
		return fmt.Errorf("instances %s still exist", strings.Join(left, ", "))
	}
	return err
}

func (d *deletion) deleteBucket(ctx context.Context) error {
	if err := d.findBucket(ctx); err != nil || d.bucket == "" {
		return err
	}
	if exists, err := d.region.HasBucket(ctx, d.bucket); err != nil || !exists {
		return err
	}
	return d.runAWS(ctx, d.patience, "delete", "--destroy-bucket", d.bucket)
}

// keyNames are the parameters that `aws deploy` creates for the test's stack.
func (t *trial) keyNames() (names []string) {
	path := stack.Params{Stack: t.stack}.DefaultKeys()
	for _, pair := range slices.Concat(keys.CAs, seal.Pairs) {
		names = append(names, path+"/"+pair.Secret, path+"/"+pair.Public)
	}
	return names
}

func (t *trial) deleteKeys(ctx context.Context) error {
	_, err := t.ssm.DeleteParameters(ctx, &ssm.DeleteParametersInput{Names: t.keyNames()})
	return err
}

// deleteBinaries deletes only the test's two objects. The bucket goes too if it is new, and S3 finds it empty.
func (t *trial) deleteBinaries(ctx context.Context) error {
	if exists, err := t.region.HasBucket(ctx, t.binaries); err != nil || !exists {
		return err
	}
	own := []string{t.first.key, t.second.key}
	others := false
	for pages := s3.NewListObjectVersionsPaginator(t.s3, &s3.ListObjectVersionsInput{Bucket: &t.binaries}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return fmt.Errorf("listing bucket %s: %w", t.binaries, err)
		}
		for _, v := range page.Versions {
			if !slices.Contains(own, aws.ToString(v.Key)) {
				others = true
			} else if _, err := t.s3.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &t.binaries, Key: v.Key, VersionId: v.VersionId}); err != nil {
				return fmt.Errorf("deleting a binary from bucket %s: %w", t.binaries, err)
			}
		}
	}
	if t.binariesExisted || others {
		return nil
	}
	if _, err := t.s3.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: &t.binaries}); err != nil {
		return fmt.Errorf("deleting bucket %s: %w", t.binaries, err)
	}
	return nil
}

// howToDelete gives the commands that do the same by hand.
func (t *trial) howToDelete() string {
	command := fmt.Sprintf("%s aws delete --stack %s --regions %s", t.quorate, t.stack, t.region.Name)
	does := "deletes the stack, and prints how to destroy its bucket"
	if t.bucket != "" {
		command, does = command+" --destroy-bucket "+t.bucket, "deletes the stack and its bucket"
	}
	return fmt.Sprintf("The first command %s. The others delete the binaries and the keys.\n  %s\n  aws s3 rm s3://%s/%s\n  aws s3 rm s3://%s/%s\n  aws ssm delete-parameters --region %s --names %s",
		does, command, t.binaries, t.first.key, t.binaries, t.second.key, t.region.Name, strings.Join(t.keyNames(), " "))
}
