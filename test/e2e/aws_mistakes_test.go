//go:build integration

package e2e

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/deploy/stack"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/sys/pki"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// What a deployment says that it will do.
const (
	startsEmpty = "this starts a new, empty cluster"
	restores    = "this restores cluster test from bucket prod: the snapshot of 2026-03-10T12:00:34Z"
	changes     = "this changes the running cluster test"
)

var denied = awsSays(http.StatusForbidden, "<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>")

// deployments runs `aws deploy` against an account, up to the change set.
type deployments struct {
	*testing.T
	account *awsAccount
	flags   []string
	wanted  string // the template of the last change set
}

// right are the flags with which the cluster was made. A later flag overrides them, and an empty one omits it.
const right = "--stack=test --bucket=prod --keys=/prod "

// tries runs a deployment whose change set cannot be executed, so that the state stays the same.
func (d *deployments) tries(flags string) (said string, refused bool) {
	given := map[string]string{}
	for _, flag := range strings.Fields(right + flags) {
		name, _, _ := strings.Cut(flag, "=")
		given[name] = flag
	}
	args := slices.Concat([]string{"aws", "deploy", "--yes"}, d.flags)
	for name, flag := range given {
		if flag != name+"=" {
			args = append(args, flag)
		}
	}
	d.wanted = ""
	d.account.takeAsked()
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "QUORATE_INSECURE=false")
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode() == 2
}

// want takes flags, and the deployment's plan or else a part of its refusal.
func (d *deployments) want(state string, rows map[string]string) {
	d.Helper()
	d.account.answer(func(w http.ResponseWriter, req *http.Request) {
		d.wanted = req.FormValue("TemplateBody")
		awsSays(http.StatusOK, "<CreateChangeSetResponse><CreateChangeSetResult><Id>c</Id><StackId>s</StackId></CreateChangeSetResult></CreateChangeSetResponse>")(w, req)
	}, "CreateChangeSet")
	d.account.answer(awsSays(http.StatusOK, "<DescribeChangeSetResponse><DescribeChangeSetResult><Status>CREATE_COMPLETE</Status></DescribeChangeSetResult></DescribeChangeSetResponse>"), "DescribeChangeSet")
	d.account.answer(denied, "ExecuteChangeSet")
	defer d.account.answer(nil, "CreateChangeSet", "DescribeChangeSet", "ExecuteChangeSet")
	for flags, want := range rows {
		said, refused := d.tries(flags)
		switch planned := strings.HasPrefix(want, "this "); {
		case planned == refused || !strings.Contains(said, want) || strings.Contains(said, "incomplete"):
			d.Errorf("%s, %q: want %q, got:\n%s", state, flags, want, said)
		case refused && slices.ContainsFunc(d.account.takeAsked(), func(action string) bool { return !reading.MatchString(action) }):
			d.Errorf("%s, %q: it was refused after a change", state, flags)
		case planned && strings.Contains(said, "unless EC2") != strings.Contains(want, "unless EC2"):
			d.Errorf("%s, %q: want no wait for an operator, got:\n%s", state, flags, said)
		case planned && want != startsEmpty && !strings.Contains(flags, "--move-store"):
			d.wantSameCluster(state + ", " + flags)
		}
	}
}

// wantSameCluster checks that the machines would get the name, the bucket and the keys of the cluster.
func (d *deployments) wantSameCluster(row string) {
	d.Helper()
	var template stack.Template
	must(d.T, json.Unmarshal([]byte(d.wanted), &template))
	p, err := stack.Protection(template.Resources[stack.LaunchResource].Properties)
	if p.Bucket != "prod" || !slices.Equal(p.KeyPaths(), []string{"/prod"}) || !regexp.MustCompile(`cluster: \\"test\\"`).MatchString(d.wanted) {
		d.Errorf("%s: the machines would get bucket %q and the keys in %q, or another name: %v", row, p.Bucket, p.KeyPaths(), err)
	}
}

// storeKeys puts new keys below a path, and returns their directory.
func storeKeys(t *testing.T, path string) string {
	dir := t.TempDir()
	must(t, pki.Init(dir))
	must(t, seal.Generate(dir))
	for _, name := range slices.Concat(pki.CAFiles, seal.Files) {
		text, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		_, err = deploy.In(configIn(t, "us-east-1")).Parameters(path, "").Create(t.Context(), name, string(text))
		must(t, err)
	}
	return dir
}

func createBucket(t *testing.T, name string) {
	_, err := s3.NewFromConfig(configIn(t, "us-east-1"), func(o *s3.Options) { o.UsePathStyle = true }).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name})
	must(t, err)
}

// storeCluster fills the bucket as a cluster would, and returns a function that records where it last ran.
func storeCluster(t *testing.T, bucket, keys string) (ranIn func(cluster.Site)) {
	dir, manifests := storefixture.Write(t, "3.7.0", false, seal.New(seal.Keys{SignKeyFile: keys + "/sign.pem"}))
	st, err := store.Open(t.Context(), "s3://"+bucket+"?region=us-east-1", "test")
	must(t, err)
	for _, key := range manifests {
		text, err := os.ReadFile(filepath.Join(dir, "test", key))
		must(t, err)
		must(t, st.Create(t.Context(), key, text))
	}
	book := ledger.Open(st, "test")
	c, err := book.WriteCharter(t.Context(), cluster.Charter{Cluster: "test", Epoch: 1, Token: "t", Nonce: "n", By: "i-a", Seed: cluster.Seed{Kind: cluster.SeedEmpty},
		Founders: []cluster.Founder{{Name: "i-a", PeerURL: "https://10.73.0.1:2380"}, {Name: "i-b", PeerURL: "https://10.73.0.2:2380"}}})
	must(t, err)
	return func(site cluster.Site) {
		must(t, book.ReplaceCheckpoint(t.Context(), cluster.Checkpoint{Epoch: 1, Members: c.InitialMembers(), Site: site}))
	}
}

// TestDeployMistakes omits and changes the name, the bucket and the keys, in each state of a cluster. Each deployment
// is refused before it changes anything, or keeps the cluster, or says that it starts an empty one where nothing
// links it to the first. TestAccountFromNothing in test/fleet follows some of these to the application.
func TestDeployMistakes(t *testing.T) {
	a := newAWSAccount(t)
	d := &deployments{T: t, account: a, flags: slices.Concat(defaultVPC(t), awsFlags[2:])}
	createBucket(t, "prod")
	createBucket(t, "other")
	keys := storeKeys(t, "/prod")
	storeKeys(t, "/other")
	const noName, otherName, noBucket, otherBucket, noKeys, otherKeys = "--stack=", "--stack=other", "--bucket=", "--bucket=other", "--keys=", "--keys=/other"
	const otherCAs, here = "--tls=/other", "aws:123456789012/us-east-1/=test/Group"

	d.want("no cluster", map[string]string{noName: "stack: ", otherName: startsEmpty, noBucket: startsEmpty, otherBucket: startsEmpty, noKeys: startsEmpty, otherKeys: startsEmpty})

	ranIn := storeCluster(t, "prod", keys)
	ranIn("aws:999999999999/us-east-1/=test/Group")
	const gone = "add --gone i-a,i-b"
	d.want("running elsewhere", map[string]string{"": gone, noName: "stack: ", otherName: "add --empty", noBucket: startsEmpty, otherBucket: startsEmpty, noKeys: gone, otherKeys: gone,
		"--gone=i-a": gone, "--gone=i-b,i-a": restores + ", and the log after it\nunless EC2"})
	ranIn("")
	d.want("0.5.0, running elsewhere", map[string]string{"": gone})

	ranIn(here)
	runAWS(t, 0, slices.Concat([]string{"deploy", "--yes"}, d.flags, strings.Fields(right))...)
	running := map[string]string{"": changes, noName: "stack: ", otherName: "add --empty", noBucket: changes, otherBucket: "add --move-store", noKeys: changes, otherKeys: "omit --keys"}
	a.answer(a.edited(`(?s)InService(.*)InService`, "Pending:Wait${1}InService"), "DescribeAutoScalingGroups")
	d.want("degraded", running)
	a.answer(nil, "DescribeAutoScalingGroups")
	running[otherCAs], running["--backup-keys=/other --backup-recipient=age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"] = "omit --tls", "omit --backup-keys"
	running[otherBucket+" --move-store"] = changes
	d.want("running", running)

	a.answer(a.edited(`InService`, "Pending:Wait"), "DescribeAutoScalingGroups")
	const bucket = "give --bucket prod. Or add --empty"
	d.want("all lost", map[string]string{"": restores, noName: "stack: ", otherName: "add --empty", noBucket: restores, otherBucket: bucket, noKeys: restores, otherKeys: "omit --keys",
		otherBucket + " --move-store": bucket})
	a.answer(nil, "DescribeAutoScalingGroups")

	runAWS(t, 0, "delete", "--stack", "test", "--yes")
	const ownKeys = "give the cluster's own as --keys"
	d.want("all lost with the stack", map[string]string{"": restores, noName: "stack: ", otherName: "add --empty", noBucket: bucket, otherBucket: bucket,
		noKeys: ownKeys, otherKeys: ownKeys, otherCAs: "had its CAs in /prod", "--empty": "omit --empty", noBucket + " --empty": startsEmpty, otherName + " --empty": startsEmpty})
	ranIn("")
	d.want("0.5.0, all lost with the stack", map[string]string{"": restores + ", and the log after it\nunless EC2"})

	a.answer(a.edited(`(?s)<member>.*</member>`, ""), "ListStacks")
	const made = "test-bucket-1a2b3c4d5e6f"
	createBucket(t, made)
	d.want("forgotten, and its own bucket is empty", map[string]string{noBucket: startsEmpty})
	storeCluster(t, made, keys)
	d.want("forgotten by CloudFormation", map[string]string{noBucket: "give --bucket " + made, otherBucket: "give --bucket " + made,
		noBucket + " --empty": startsEmpty, noBucket + " --stack=tes": startsEmpty})

	a.answer(denied, "ListStacks")
	out, errOut := runAWS(t, 0, slices.Concat([]string{"deploy", "--yes", "--stack=other"}, d.flags)...)
	wantAll(t, out, startsEmpty)
	wantWarnings(t, errOut, 1, "the check for an earlier cluster is incomplete", "ListStacks")
}
