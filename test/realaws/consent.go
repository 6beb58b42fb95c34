package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/quorate/quorate/internal/deploy/stack"
)

// stateTerms says where the test will run and what it costs. internal/deploy/stack/DESIGN.md has the prices.
func (t *trial) stateTerms(warnings []string) {
	cost := "about $0.20 an hour at list prices in us-east-1, so less than $1 for the run"
	if usual := stack.Default().InstanceType; t.params.InstanceType != usual {
		cost = fmt.Sprintf("three or four %s, plus about $0.10 an hour; with %s the run costs less than $1", t.params.InstanceType, usual)
	}
	fmt.Fprintf(t.out, "\nThis test creates a stack, terminates its machines, updates it and deletes it. That should take about an hour.\n\n")
	fmt.Fprintf(t.out, "  account  %s\n  region   %s\n", t.account, t.region.Name)
	if t.endpoint != "" {
		fmt.Fprintf(t.out, "  endpoint %s, from your AWS configuration\n", t.endpoint)
	}
	fmt.Fprintf(t.out, "  stack    %s: three %s, a fourth during the update, a load balancer and a bucket\n", t.stack, t.params.InstanceType)
	fmt.Fprintf(t.out, "  cost     %s\n\n", cost)
	for _, warning := range warnings {
		fmt.Fprintln(t.out, "warning:", warning)
	}
	if os.Getenv("AWS_SESSION_TOKEN") != "" {
		fmt.Fprintln(t.out, "Your credentials are temporary. If they expire during the test, it cannot delete the stack. They should last for two more hours.")
	}
}

// confirmed asks. Ctrl-C and the end of the input mean no.
func confirmed(ctx context.Context, in io.Reader, out io.Writer) bool {
	fmt.Fprint(out, "Start the test? [y/N] ")
	answer := make(chan string, 1)
	go func() { // a read from a terminal cannot be cancelled
		line, _ := bufio.NewReader(in).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	defer fmt.Fprintln(out)
	select {
	case <-ctx.Done():
		return false
	case line := <-answer:
		return line == "y" || line == "yes"
	}
}
