package cli

import (
	"strings"
	"testing"
)

func TestExplainWithoutSettings(t *testing.T) {
	port := stubAgent(t, "127.0.0.1", `{"line": "keep: fine"}`)
	check := func(line, want string, code int) {
		t.Helper()
		out, errOut, err := quorate(strings.Fields(line)...)
		if !strings.Contains(out+errOut, want) || (err == nil) != (code == 0) || err != nil && exitCode(err) != code {
			t.Errorf("%s: want %q and exit code %d, got\n%s%s", line, want, code, out, errOut)
		}
	}
	check("explain --agent-port "+port, "keep: fine", 0)
	check("explain -o json --agent-port "+port, `"line": "keep: fine"`, 0)
	check("explain --agent-port 1", "Name one with --agent", 2)
	for _, ofANode := range []string{"--name a", "-o flags", "--register"} {
		check("explain --agent-port "+port+" "+ofANode, "peers: not given", 2)
	}
	t.Setenv("QUORATE_AGENT", "127.0.0.1:"+port)
	check("explain", "keep: fine", 0)
	t.Setenv("QUORATE_AGENT_TLS_DIR", t.TempDir())
	check("explain --agent 127.0.0.1:"+port, "quorate tls issue", 2)
}
