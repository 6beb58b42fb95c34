package cli

import (
	"io"
	"os"
	"strings"
	"testing"
)

// TestServiceEnvironment: the service's variables go with its configuration file, and only with it.
func TestServiceEnvironment(t *testing.T) {
	dir := t.TempDir()
	useSystemFile(t, "cluster: prod\n")
	writeFile(t, environmentOf(systemFile()), "QUORATE_STORE="+dir+"\nQUORATE_LOG_LEVEL=loud\nAWS_SESSION_TOKEN=service\nAWS_REGION=service\n")
	reset := func() {
		for _, name := range append([]string{"QUORATE_STORE", "QUORATE_LOG_LEVEL", "AWS_REGION"}, awsIdentity...) {
			t.Setenv(name, "")
			must(t, os.Unsetenv(name))
		}
	}
	for _, row := range []struct{ line, says, token string }{
		{"journal", "cluster prod", "service"},
		{"journal --config " + systemFile(), "cluster prod", "service"},
		{"explain --data-dir " + dir, `"loud"`, "service"},
		{"journal --store " + t.TempDir(), "cluster quorate", ""},
		{"journal --config=", "store: not given", ""},
	} {
		reset()
		out, errOut, _ := quorate(strings.Fields(row.line)...)
		if token := os.Getenv("AWS_SESSION_TOKEN"); !strings.Contains(out+errOut, row.says) || token != row.token {
			t.Errorf("%s: want %q and token %q, got token %q and\n%s%s", row.line, row.says, row.token, token, out, errOut)
		}
	}

	reset()
	t.Setenv("AWS_ACCESS_KEY_ID", "operator")
	t.Setenv("AWS_REGION", "operator")
	useServiceEnvironment(systemFile(), io.Discard)
	if token, region := os.Getenv("AWS_SESSION_TOKEN"), os.Getenv("AWS_REGION"); token != "" || region != "operator" {
		t.Errorf("beside the operator's own key and region: token %q, region %q", token, region)
	}
}

// TestInsteadOfTheDevCluster: a command that meant the dev cluster a moment ago says which one it means now.
func TestInsteadOfTheDevCluster(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir+"/dev.json", `{"size": 1}`)
	t.Setenv("QUORATE_DEV_DIR", dir)
	useSystemFile(t, "cluster: prod\nstore: "+t.TempDir()+"\n")
	port := stubAgent(t, "127.0.0.1", `{"cluster": "prod"}`)
	for line, want := range map[string]string{
		"journal":                                "using the cluster of " + systemFile(),
		"journal --config=":                      "`quorate dev` resumes it",
		"journal --store " + t.TempDir():         "",
		"explain --config= --agent-port " + port: `using cluster "prod", whose agent runs on this machine`,
		"resume --agent-port " + port:            `using cluster "prod", whose agent runs on this machine`,
	} {
		_, errOut, _ := quorate(strings.Fields(line)...)
		_, got, _ := strings.Cut(errOut, " is stopped; ")
		if got, _, _ = strings.Cut(got, "\n"); got != want {
			t.Errorf("%s: want %q in\n%s", line, want, errOut)
		}
	}
}
