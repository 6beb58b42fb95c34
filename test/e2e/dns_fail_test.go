package e2e

import (
	"strings"
	"testing"
)

// TestDNSInput: bad input is one clear line each, exit code 2, and no secret.
func TestDNSInput(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		args []string
		want []string
	}{
		"no zone":          {[]string{"dns", "plan"}, []string{"dns: not given"}},
		"another provider": {[]string{"dns", "sync", "--dns", "powerdns://example.org"}, []string{"dns: unknown provider: want one of cloudflare, googleclouddns, rfc2136, route53"}},
		"all at once":      {[]string{"dns", "wait", "--dns", "route53://example.org?ttl=0&style=x"}, []string{`dns: route53: style "x"`, `dns: route53: ttl "0"`}},
		"a secret": {[]string{"dns", "plan", "--dns", "rfc2136://example.org?server=ns&key=hunter2"},
			[]string{"credentials do not belong in the URL: give the TSIG key by key-file=/path"}},
		"no key":                {[]string{"dns", "sync", "--delete", "--dns", "rfc2136://example.org?server=ns"}, []string{"dns: no TSIG key: give key-file=/path"}},
		"no token":              {[]string{"dns", "sync", "--delete", "--dns", "cloudflare://example.org"}, []string{"dns: no API token: give token-file=/path"}},
		"the key as the file":   {[]string{"dns", "sync", "--delete", "--dns", "rfc2136://example.org?server=127.0.0.1:1&key-file=hmac-sha256:k:hunter2"}, []string{"dns: key-file: no such file"}},
		"the token as the file": {[]string{"dns", "sync", "--delete", "--dns", "cloudflare://example.org?token-file=hunter2"}, []string{"dns: token-file: no such file"}},
		"a cluster of no name":  {[]string{"dns", "sync", "--delete", "--dns", "rfc2136://example.org?server=127.0.0.1:1", "--cluster", "n;n"}, []string{`cluster: "n;n": want 1 to 63 letters`}},
		"no time, no server": {[]string{"dns", "wait", "--dns", "rfc2136://example.org?server=ns", "--within=-1s", "--servers", "127.0.0.1:99999", "--resolver", ":::5"},
			[]string{"within: -1s: want a positive duration", `servers: "127.0.0.1:99999": want host or host:port`, `resolver: ":::5": want host or host:port`}},
		"a server of no port": {[]string{"dns", "wait", "--dns", "rfc2136://example.org?server="}, []string{`dns: rfc2136: server "": want host or host:port`}},
		"the agent's":         {[]string{"run", "--dns", "route53://user:hunter2@example.org", "--peers", "a=127.0.0.1", "--name", "a", "--data-dir", t.TempDir()}, []string{"dns: route53: credentials do not belong in the URL"}},
		"adopt for none":      {[]string{"run", "--dns-adopt", "--peers", "a=127.0.0.1", "--name", "a", "--data-dir", t.TempDir()}, []string{"dns-adopt: requires --dns"}},
	} {
		t.Run(name, func(t *testing.T) {
			_, errOut, code := (&rig{t: t, env: []string{"CLOUDFLARE_API_TOKEN="}}).quorate(row.args...)
			for _, want := range row.want {
				if code != 2 || !strings.Contains(errOut, want) {
					t.Errorf("%d %s, want %q", code, errOut, want)
				}
			}
			if strings.Contains(errOut, "hunter2") {
				t.Errorf("tells the secret: %s", errOut)
			}
		})
	}
}
