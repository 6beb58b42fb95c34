//go:build integration

package stack

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/awsproxy"
	"github.com/quorate/quorate/internal/testutil/moto"
	"github.com/quorate/quorate/internal/testutil/pyvenv"
)

// booting is a machine's files below a directory, for failures before the service starts; test/hosts
// boots whole machines. Only setup is the real script, and the metadata service is the test's.
type booting struct {
	t    *testing.T
	root string
}

func newBooting(t *testing.T, id string) booting {
	t.Helper()
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, id) }))
	b := booting{t, t.TempDir()}
	t.Cleanup(metadata.Close)
	local := strings.NewReplacer(". /etc/", ". "+b.root+"/etc/", "here=/", "here="+b.root+"/", "log=/var/log/", "log="+b.root+"/", binPath, b.root+binPath,
		"http://169.254.169.254", metadata.URL, "http://127.0.0.1:"+strconv.Itoa(HealthPort), metadata.URL)
	for path, content := range machineFiles(t, templates(t, [][]string{{"TLS"}})[0]) {
		if strings.HasPrefix(path, "/usr/local/lib/quorate/") && path != "/usr/local/lib/quorate/setup" {
			content = "#!/bin/sh\n"
		}
		if content = local.Replace(content); strings.Contains(content, "169.254") {
			t.Fatalf("%s would ask the real metadata service", path)
		}
		b.write(path, content)
	}
	b.write(binPath, "#!/bin/sh\n")
	return b
}

func (b booting) write(path, content string) {
	b.t.Helper()
	file := filepath.Join(b.root, path)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		b.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(content), 0o755); err != nil {
		b.t.Fatal(err)
	}
}

// setup runs the script after these shell functions.
func (b booting) setup(functions string, env ...string) (string, error) {
	const harmless = `id() { :; }; chown() { :; }; chmod() { :; }; ln() { :; }; rpm() { false; }; dnf() { echo "dnf $*"; false; }; systemctl() { :; }` + "\n"
	return run(b.t, append(env, "ROOT="+b.root), "bash", "-c", harmless+functions+"\n"+`. "$ROOT/usr/local/lib/quorate/setup"`)
}

// printedAWS prints the calls instead of making them.
const printedAWS = `aws() { echo "aws $*"; }; timeout() { shift; "$@"; }` + "\n"

func TestSetupNamesItsFailure(t *testing.T) {
	for want, breaks := range map[string]func(booting){
		"run quorate: Exec format error": func(b booting) { b.write(binPath, "\x7fELF"+strings.Repeat("\x00", 99)) },
		"download quorate: 404": func(b booting) {
			b.write("/usr/local/lib/quorate/fetch", "#!/bin/sh\necho 'curl: (22) The requested URL returned error: 404' >&2; exit 22")
		},
		"read the CAs: " + strings.Repeat("x", 50): func(b booting) {
			b.write("/usr/local/lib/quorate/certify", "#!/bin/sh\necho "+strings.Repeat("x", 99)+"; echo; exit 1")
		},
	} {
		b := newBooting(t, "i-1")
		breaks(b)
		out, err := b.setup(printedAWS)
		if err == nil || !strings.Contains(out, "--unique-id "+want+" --status FAILURE") || strings.Count(out, "--unique-id i-1 --status FAILURE") != 1 {
			t.Errorf("want a failure for %q: %v: %s", want, err, out)
		}
	}
}

// With the real AWS command line, a failed machine saves its log, fails the stack and ends its hook.
func TestFailedSetupTellsAWS(t *testing.T) {
	bin, err := pyvenv.Install(t.Context(), "awscli")
	if err != nil {
		t.Fatal(err)
	}
	endpoint := moto.Start(t)
	os.Unsetenv("AWS_PROFILE") // an empty one is the command line's unknown one
	moto.Bucket(t, endpoint, standIns.Replace("${Bucket}"))
	proxy := awsproxy.New(t, endpoint)
	id := proxy.Group("eu-central-1", "etcd-Group-1", 1, "launching")[0]
	b := newBooting(t, id)
	b.write(binPath, "#!/bin/sh\necho broken; exit 1")
	out, err := b.setup("", "PATH="+bin+":"+os.Getenv("PATH"), "AWS_EC2_METADATA_DISABLED=true")
	saved := slices.ContainsFunc(proxy.Calls(), func(c awsproxy.Call) bool {
		return strings.HasSuffix(c.Action, "/etcd/"+FailedBoots+"/"+id+".log") && strings.Contains(string(c.Body), "broken")
	})
	if err == nil || !saved || proxy.Count("SignalResource", "StackName", "etcd", "LogicalResourceId", GroupResource, "UniqueId", id, "Status", "FAILURE") != 1 ||
		proxy.Count("SignalResource", "UniqueId", "run quorate: broken") != 1 ||
		proxy.Count("CompleteLifecycleAction", "AutoScalingGroupName", "etcd-Group-1", "InstanceId", id, "LifecycleActionResult", "ABANDON") != 1 || proxy.State(id) != "" {
		t.Errorf("log saved %t, state %q, %v: %s", saved, proxy.State(id), err, out)
	}
}
