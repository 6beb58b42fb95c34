//go:build integration

package e2e

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/ec2"

	"github.com/quorate/quorate/internal/testutil/pyvenv"
)

// awsGuide returns the first shell block below a heading, for the stack alpha and with the real AWS CLI.
func awsGuide(t *testing.T, page, heading string) *exec.Cmd {
	t.Helper()
	text, err := os.ReadFile("../../docs/deploy/" + page)
	must(t, err)
	block := regexp.MustCompile("(?s)# " + heading + "\n.*?```sh\n(.*?)```").FindStringSubmatch(string(text))
	if block == nil {
		t.Fatalf("%s has no commands below %q", page, heading)
	}
	bin, err := pyvenv.Install(t.Context(), "awscli")
	must(t, err)
	const prelude = `unset AWS_PROFILE; export AWS_DEFAULT_REGION=$AWS_REGION; quorate() { "$0" "$@"; }; sleep() { command sleep 1; }; `
	cmd := exec.CommandContext(t.Context(), "bash", "-ec", prelude+strings.ReplaceAll(block[1], "etcd", "alpha"), program)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "URL=https://example.org/quorate", "SHA256="+zeroes, "QUORATE_INSECURE=false")
	return cmd
}

// TestPeeringGuide starts the manual's commands before there is a stack: they need nothing of a finished one.
func TestPeeringGuide(t *testing.T) {
	frontedMoto(t, unlinted)
	peering := awsGuide(t, "regions.md", "Peer the VPCs")
	said, err := peering.StderrPipe()
	must(t, err)
	must(t, peering.Start())
	lines := bufio.NewReader(said)
	for line := ""; !strings.HasPrefix(line, "waiting for Vpc"); {
		line, err = lines.ReadString('\n')
		must(t, err)
	}
	out, _ := runAWS(t, 0, inRegions(2, "deploy", "--yes")...)
	wantAll(t, out, "in another terminal", "regions#peer-the-vpcs")
	if rest, _ := io.ReadAll(lines); peering.Wait() != nil {
		t.Fatalf("the commands failed: %s", rest)
	}
	for region, other := range map[string]string{awsRegions[0]: "10.74.0.0/16", awsRegions[1]: "10.73.0.0/16"} {
		cfg, err := config.LoadDefaultConfig(t.Context(), config.WithRegion(region))
		must(t, err)
		tables, err := ec2.NewFromConfig(cfg).DescribeRouteTables(t.Context(), &ec2.DescribeRouteTablesInput{RouteTableIds: []string{stackIn(t, region)["Routes"]}})
		must(t, err)
		var peered []string
		for _, r := range tables.RouteTables[0].Routes {
			if r.VpcPeeringConnectionId != nil {
				peered = append(peered, aws.ToString(r.DestinationCidrBlock))
			}
		}
		if !slices.Equal(peered, []string{other}) {
			t.Errorf("%s routes %q to its peer, want %s", region, peered, other)
		}
	}
}
