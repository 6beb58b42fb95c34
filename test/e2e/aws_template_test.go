package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/testutil/awstest"
)

const zeroes = "0000000000000000000000000000000000000000000000000000000000000000"

// awsFlags are the least that a stack needs.
var awsFlags = []string{"--stack", "alpha", "--binary-url", "https://example.org/quorate", "--binary-sha256", zeroes}

// agentConfig is the configuration file of the agent in a template's user data.
func agentConfig(t *testing.T, template string) string {
	t.Helper()
	var parsed struct {
		Resources struct {
			Launch struct {
				Properties struct {
					LaunchTemplateData struct {
						UserData map[string]map[string]string
					}
				}
			}
		}
	}
	must(t, json.Unmarshal([]byte(template), &parsed))
	text := parsed.Resources.Launch.Properties.LaunchTemplateData.UserData["Fn::Base64"]["Fn::Sub"]
	var data struct {
		Files []struct{ Path, Content string } `yaml:"write_files"`
	}
	must(t, yaml.Unmarshal([]byte(strings.NewReplacer("${AWS::Region}", "eu-central-1", "${Balancer.DNSName}", "alpha-Balanc-1A2B.elb.eu-central-1.amazonaws.com", "${Bucket}", "etcd-bucket-1a2b", "${CopyBucket}", "etcd-copy-1a2b", "${Queue}", "https://sqs.eu-central-1.amazonaws.com/123456789012/alpha-Queue-1A2B").Replace(text)), &data))
	for _, f := range data.Files {
		if f.Path == "/etc/quorate/config.yaml" {
			return f.Content
		}
	}
	t.Fatalf("no agent in %s", text)
	return ""
}

// What a stack's machines are started with is what `quorate run` takes: every
// key is known, and the values of those that need no machine are right.
func TestStackStartsTheAgent(t *testing.T) {
	awstest.Serve(t, awstest.Instance{ID: "i-0123456789abcdef0", Region: "eu-central-1", Zone: "eu-central-1a", PrivateIPv4: "10.73.0.10", PublicIPv4: "203.0.113.10"}).Point(t)
	for name, flags := range map[string][]string{
		"open": {"--insecure"},
		"keys": {"--keys", "/quorate/alpha", "--backup-allow-unsigned"},
		"full": {"--keys", "/quorate/alpha", "--tls", "/etcd/prod", "--hosted-zone-id", "Z123", "--hosted-zone", "example.org.", "--dns-prefix", "prod", "--dns-ttl", "30s", "--dns-style", "stups",
			"--etcd-flags=--quota-backend-bytes=8589934592", "--backup-interval", "0"},
		"pair":          {"--regions", "eu-central-1,eu-west-1", "--region", "eu-west-1", "--keys", "/quorate/alpha"},
		"three regions": {"--regions", "eu-central-1,eu-west-1,eu-north-1", "--size", "5", "--region", "eu-north-1", "--keys", "/quorate/alpha"},
	} {
		out, _ := runAWS(t, 0, slices.Concat([]string{"template", "-o", "json"}, awsFlags, flags)...)
		file := filepath.Join(t.TempDir(), "config.yaml")
		must(t, os.WriteFile(file, []byte(agentConfig(t, out)), 0o600))
		c, err := config.Load(file)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, problem := range c.Filled(t.Context()).Validate() {
			key, _, _ := strings.Cut(problem.Error(), ":")
			switch key {
			case "data-dir", "backup-key-dir", "tls-dir", "cert-file", "key-file", "trusted-ca-file", "peer-cert-file", "peer-key-file", "peer-trusted-ca-file": // a machine's files
			default:
				t.Errorf("%s: %v", name, problem)
			}
		}
	}
}

func TestTemplateCommand(t *testing.T) {
	t.Parallel()
	yamlOut, _ := runAWS(t, 0, slices.Concat([]string{"template", "--keys", "/quorate/alpha"}, awsFlags)...)
	jsonOut, _ := runAWS(t, 0, slices.Concat([]string{"template", "--keys", "/quorate/alpha", "-o", "json"}, awsFlags)...)
	for form, out := range map[string]string{"yaml": yamlOut, "json": jsonOut} {
		var parsed struct {
			Resources map[string]any `yaml:"Resources"`
		}
		must(t, yaml.Unmarshal([]byte(out), &parsed))
		if parsed.Resources[stack.GroupResource] == nil {
			t.Errorf("%s: no group in %d resources", form, len(parsed.Resources))
		}
	}
	pair := slices.Concat([]string{"template"}, awsFlags, []string{"--regions", "eu-central-1,eu-west-1", "--keys", "/quorate/alpha"})
	_, errOut := runAWS(t, 2, pair...)
	wantAll(t, errOut, "region: not given: want one of eu-central-1, eu-west-1")
	_, errOut = runAWS(t, 2, append(pair, "--region", "us-east-1")...)
	wantAll(t, errOut, "region: \"us-east-1\"")
	second, _ := runAWS(t, 0, append(pair, "--region", "eu-west-1")...)
	wantAll(t, second, "Bucket created by the first region's stack")

	for says, flags := range map[string][]string{
		"keys: not given":        nil,
		"read its backups":       {"--tls", "/etcd/prod"},
		"tls: off":               {"--keys", "/quorate/alpha", "--tls", "off"},
		"not a directory":        {"--keys", "keys"},
		"a Parameter Store path": {"--keys", t.TempDir()},
	} {
		_, errOut = runAWS(t, 2, slices.Concat([]string{"template"}, awsFlags, flags)...)
		wantAll(t, errOut, says)
	}

	typo := slices.Concat([]string{"template", "--insecure", "--etcd-flags=--quota-backend-byte=1"}, awsFlags)
	_, errOut = runAWS(t, 2, typo...)
	wantAll(t, errOut, "etcd-flags: ", "unknown flag --quota-backend-byte")
	runAWS(t, 0, append(typo, "--etcd-version", "3.5.21", "--etcd-sha256", zeroes)...) // only the machines know that version's flags

	out, errOut := runAWS(t, 2, "template", "--size", "4", "--tls", "on", "--client-cidrs", "everybody")
	wantAll(t, errOut, "stack: ", "size: 4", "client-cidrs: \"everybody\"", "binary-url: not given", "tls: \"on\"")
	if out != "" {
		t.Errorf("a template of bad input: %s", out)
	}
}

func TestIAMPolicyCommand(t *testing.T) {
	t.Parallel()
	out, errOut := runAWS(t, 0, "iam-policy")
	wantAll(t, errOut, "replace REGION, ACCOUNT, STACK, GROUP, BUCKET, CLUSTER, QUEUE")
	var doc stack.PolicyDocument
	must(t, json.Unmarshal([]byte(out), &doc))
	for _, s := range doc.Statement {
		for _, r := range s.Resource {
			if strings.HasSuffix(r, ":*") && r != "*" {
				t.Errorf("%s: a placeholder became %s", s.Sid, r)
			}
		}
	}
	out, errOut = runAWS(t, 0, "iam-policy", "--features", "store,dns", "--bucket", "backups", "--prefix", "/etcd/prod/", "--hosted-zone-id", "Z123")
	wantAll(t, out, `"arn:aws:s3:::backups/etcd/prod/*"`, `"arn:aws:route53:::hostedzone/Z123"`, `"s3:prefix": "etcd/prod/*"`)
	if strings.Contains(out, "autoscaling") || errOut != "" {
		t.Errorf("store and dns: %s%s", out, errOut)
	}
	out, _ = runAWS(t, 0, "iam-policy", "--explain", "--features", "metrics")
	wantAll(t, out, "PutFigures: publish metrics for alarms, such as backup age", "cloudwatch:PutMetricData")
	_, errOut = runAWS(t, 2, "iam-policy", "--features", "everything")
	wantAll(t, errOut, fmt.Sprintf("features: %q: want some of discovery, store", "everything"))
}

// runAWS runs the real program as an operator would, without a terminal; the
// emulator is in the environment.
func runAWS(t *testing.T, wantCode int, args ...string) (out, errOut string) {
	t.Helper()
	cmd := exec.Command(program, append([]string{"aws"}, args...)...)
	cmd.Env = append(os.Environ(), "QUORATE_INSECURE=false")
	var o, e strings.Builder
	cmd.Stdout, cmd.Stderr = &o, &e
	err := cmd.Run()
	if _, exited := err.(*exec.ExitError); err != nil && !exited {
		t.Fatal(err)
	}
	if code := cmd.ProcessState.ExitCode(); code != wantCode {
		t.Fatalf("quorate aws %s: exit code %d, want %d\n%s%s", strings.Join(args, " "), code, wantCode, o.String(), e.String())
	}
	return o.String(), e.String()
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Errorf("lacks %q:\n%s", p, text)
		}
	}
}
