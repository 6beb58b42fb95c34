// Realaws is `make test-aws`. It tests the README's stack in a real AWS account, and deletes it again.
// README.md describes it, and test/fleet runs it against an emulator.
//
// It deploys and deletes with the quorate binary, as a user would. The load balancer is internal,
// so it reaches etcd by running quorate on the machines through Systems Manager.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/internal/deploy/stack"
)

// options are what aws.mk passes.
type options struct {
	optIn   string
	quorate string // the binary for this machine
	version string
	// patience is how long one wait may take.
	patience    time.Duration
	deployFlags []string
	params      stack.Params // with deployFlags
}

func main() {
	o, err := parseOptions(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "test-aws:", err)
		os.Exit(2)
	}
	// Ctrl-C also ends a `tee` that reads the output, and the deletion must outlive that.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	deleting, giveUp := signal.NotifyContext(context.Background(), syscall.SIGQUIT)
	defer giveUp()
	testing, stop := signal.NotifyContext(deleting, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := run(testing, deleting, o); err != nil {
		fmt.Fprintln(os.Stderr, "test-aws:", err)
		os.Exit(1)
	}
}

// run tests until testing ends, and then deletes until deleting ends.
func run(testing, deleting context.Context, o options) error {
	t, err := newTrial(testing, o, os.Stdout)
	if err != nil {
		return err
	}
	warnings, err := t.checkAccount(testing)
	if err != nil {
		return fmt.Errorf("account %s in %s cannot run the test, and nothing was created:\n%w", t.account, t.region.Name, err)
	}
	t.stateTerms(warnings)
	if !confirmed(testing, os.Stdin, t.out) {
		return errors.New("not confirmed: nothing was created")
	}
	dir, err := os.MkdirTemp("", "quorate-test-aws-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := t.prepare(testing, dir); err != nil {
		return fmt.Errorf("%w; nothing was created", err)
	}
	table := t.run(testing, deleting)
	fmt.Fprintln(t.out)
	table.Print(t.out)
	switch {
	case !t.deleted:
		return fmt.Errorf("NOT EVERYTHING IS DELETED, and what is left costs money. %s", t.howToDelete())
	case !table.Passed():
		return errors.New("the test did not pass; everything that it made is deleted")
	}
	return nil
}

func parseOptions(args []string) (o options, err error) {
	flags := flag.NewFlagSet("test-aws", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&o.optIn, "real-aws", "", "")
	flags.StringVar(&o.quorate, "quorate", "bin/quorate", "")
	flags.StringVar(&o.version, "version", "dev", "")
	patience := flags.String("patience", "45m", "")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if o.optIn != "yes" {
		return o, errors.New("this test costs money in an AWS account; run `make test-aws REAL_AWS=yes`")
	}
	if o.patience, err = time.ParseDuration(*patience); err != nil || o.patience <= 0 {
		return o, fmt.Errorf("PATIENCE=%s: want a time such as 45m", *patience)
	}
	o.deployFlags = flags.Args()
	o.params, err = readDeployFlags(o.deployFlags)
	return o, err
}

// readDeployFlags takes the flags that fit the stack to an account. Others could name a bucket or a
// stack that is not the test's own, or change what the steps expect.
func readDeployFlags(args []string) (stack.Params, error) {
	p := stack.Default()
	flags := flag.NewFlagSet("DEPLOY_FLAGS", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&p.InstanceType, "instance-type", p.InstanceType, "")
	flags.StringVar(&p.AMI, "ami", "", "")
	flags.IntVar(&p.Zones, "zones", p.Zones, "")
	flags.StringVar(&p.VPCCIDR, "vpc-cidr", p.VPCCIDR, "")
	flags.StringVar(&p.VPC, "vpc", "", "")
	flags.Func("subnets", "", func(ids string) error {
		p.Subnets = append(p.Subnets, strings.Split(ids, ",")...)
		return nil
	})
	err := flags.Parse(args)
	if err == nil && flags.NArg() > 0 {
		err = fmt.Errorf("unexpected %q", flags.Arg(0))
	}
	if err != nil {
		return p, fmt.Errorf("DEPLOY_FLAGS takes only --instance-type, --ami, --zones, --vpc-cidr, --vpc and --subnets: %w", err)
	}
	return p, nil
}
