//go:build integration

package e2e

import (
	"crypto/x509"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/ssm"
	"github.com/aws/aws-sdk-go-v2/service/ssm/types"

	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/sys/pki"
)

func configIn(t *testing.T, region string) aws.Config {
	t.Helper()
	cfg, err := config.LoadDefaultConfig(t.Context(), config.WithRegion(region))
	must(t, err)
	return cfg
}

// keysIn are the files below /quorate/alpha. Each must be a SecureString that was written once.
func keysIn(t *testing.T, region string) map[string]string {
	t.Helper()
	out, err := ssm.NewFromConfig(configIn(t, region)).GetParametersByPath(t.Context(),
		&ssm.GetParametersByPathInput{Path: aws.String("/quorate/alpha"), WithDecryption: aws.Bool(true)})
	must(t, err)
	files := map[string]string{}
	for _, p := range out.Parameters {
		if p.Type != types.ParameterTypeSecureString || p.Version != 1 {
			t.Errorf("%s is a %s in version %d", *p.Name, p.Type, p.Version)
		}
		files[filepath.Base(*p.Name)] = *p.Value
	}
	return files
}

// TestDeployMakesKeysOnce: a deployment fails after three parameters. The next one loses the answer to
// a write, and then a region is added.
func TestDeployMakesKeysOnce(t *testing.T) {
	a := newAWSAccount(t)
	t.Setenv("AWS_REGION", awsRegions[0])
	var puts atomic.Int32
	a.answer(func(w http.ResponseWriter, req *http.Request) {
		switch puts.Add(1) {
		case 4:
			jsonError("AccessDeniedException")(w, req)
		case 6:
			a.edited(`(?s).*`, "")(lostAnswer{w}, req)
		default:
			a.moto.ServeHTTP(w, req)
		}
	}, "PutParameter")
	wantAll(t, checkedDeploy(t, 1), "creating parameter peer-ca.crt below /quorate/alpha in eu-central-1", "AccessDenied")
	runAWS(t, 1, "status", "--stack", "alpha") // no stack is left
	half := keysIn(t, awsRegions[0])

	checkedDeploy(t, 0)
	whole := keysIn(t, awsRegions[0])
	if len(half) != 3 || len(whole) != 8 || whole["ca.crt"] != half["ca.crt"] || whole["peer-ca.key"] != half["peer-ca.key"] {
		t.Fatalf("%d keys became %d, or others", len(half), len(whole))
	}
	out, _ := runAWS(t, 0, slices.Concat([]string{"deploy", "--yes", "--insecure"}, awsFlags)...)
	wantAll(t, out, "no changes")
	wantAll(t, checkedDeploy(t, 2, "--tls", "off"), "stack alpha has TLS")

	checkedDeploy(t, 0, "--size", "5", "--regions", strings.Join(awsRegions[:2], ","), "--in-turn")
	for _, region := range awsRegions[:2] {
		if !maps.Equal(keysIn(t, region), whole) {
			t.Errorf("%s has other keys", region)
		}
	}
}

// lostAnswer turns an answer into a server's error, after which the SDK repeats the call.
type lostAnswer struct{ http.ResponseWriter }

func (w lostAnswer) WriteHeader(int) { w.ResponseWriter.WriteHeader(http.StatusInternalServerError) }

// TestDeployKeepsAReleasedStacksKeys: a stack has all of 0.5.0's key flags, and an update leaves them out.
func TestDeployKeepsAReleasedStacksKeys(t *testing.T) {
	a := newAWSAccount(t)
	const recipient, kmsKey = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p", "arn:aws:kms:us-east-1:123456789012:key/1234abcd"
	keyFlags := []string{"--tls", "/etcd/ca", "--backup-keys", "/etcd/backup", "--backup-recipient", recipient, "--kms-key", kmsKey}
	flags := slices.Concat(defaultVPC(t), awsFlags)
	releasedAWS(t, "5d07c52", slices.Concat([]string{"deploy", "--yes"}, flags, keyFlags)...)
	a.takeAsked()
	dry, _ := runAWS(t, 0, slices.Concat([]string{"deploy", "--dry-run"}, flags)...)
	wantAll(t, dry, "TLS_PATH='/etcd/ca'", recipient)
	checkedDeploy(t, 0, append(flags, "--backup-keep", "11")...)
	d, err := deploy.In(configIn(t, "us-east-1")).Deployed(t.Context(), "alpha")
	must(t, err)
	has, err := stack.Protection(d.Resources[stack.LaunchResource].Properties)
	if has.TLS != "/etcd/ca" || has.BackupKeys != "/etcd/backup" || !slices.Equal(has.BackupRecipient, []string{recipient}) || has.KMSKey != kmsKey || has.Keys != "" {
		t.Errorf("the stack has %+v and %+v: %v", has.Security, has.Retention, err)
	}
	out, _ := runAWS(t, 0, slices.Concat([]string{"deploy", "--yes", "--backup-keep", "11"}, flags, keyFlags)...)
	wantAll(t, out, "no changes")
	if asked := a.takeAsked(); slices.Contains(asked, "GetParameters") || slices.Contains(asked, "PutParameter") {
		t.Errorf("the update needs rights that 0.5.0's policy lacks: %q", asked)
	}

	// Its CA issues a client's certificate, of whose key no copy stays behind.
	ca, app, scratch := t.TempDir(), t.TempDir(), t.TempDir()
	issue := func(code int, name string, says string) {
		t.Helper()
		cmd := exec.Command(program, "tls", "issue", "app", "--stack", name, "--role", "client", "--out", app)
		cmd.Env = append(os.Environ(), "TMPDIR="+scratch, "QUORATE_KEYS="+t.TempDir())
		out, err := cmd.CombinedOutput()
		left, _ := os.ReadDir(scratch)
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), says) || len(left) > 0 {
			t.Errorf("tls issue: %v, and it left %v: %s", err, left, out)
		}
	}
	issue(2, "beta", "us-east-1 has no stack beta")
	issue(1, "alpha", "/etcd/ca in us-east-1 lacks ca.crt")
	must(t, pki.Init(ca))
	for _, name := range pki.CAFiles {
		text, err := os.ReadFile(filepath.Join(ca, name))
		must(t, err)
		_, err = deploy.In(configIn(t, "us-east-1")).Parameters("/etcd/ca", "").Create(t.Context(), name, string(text))
		must(t, err)
	}
	issue(0, "alpha", "quorate etcdctl")
	issued := pki.Issued(app)
	issued.CA = filepath.Join(ca, "ca.crt")
	chain, err := issued.Chain()
	must(t, err)
	_, err = issued.Accepts(chain, "", x509.ExtKeyUsageClientAuth)
	must(t, err)
}
