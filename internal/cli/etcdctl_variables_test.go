package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestEtcdctlVariables(t *testing.T) {
	const refusal = "both choose the cluster"
	for _, c := range []struct{ variables, line, want, says string }{
		{"API=3 ENDPOINTS= USER= TYPO=x", "get k", "typo:x", ""},
		{"API=2", "get k", "", "only the v3 API"},
		{"ENDPOINT=a PEERS=b CA_FILE=ca CERT_FILE=c KEY_FILE=k USERNAME=u", "get k", "", "ignoring ETCDCTL_ENDPOINT,"},
		{"ENDPOINT=a ENDPOINTS=b CA_FILE=old CACERT=new", "get k", "cacert:new endpoints:b", ""},
		{"ENDPOINT=a DISCOVERY_SRV=s", "get k", "discovery-srv:s", ""},
		{`ENDPOINTS=a"b`, "get k", "", "not a list of endpoints"},

		// The line outranks a variable.
		{"ENDPOINTS=a ENDPOINT=a DISCOVERY_SRV=s", "get k --endpoints b", "", ""},
		{"ENDPOINTS=a", "-ds get k", "", ""},
		{"WRITE_OUT=json DEBUG=1 CA_FILE=ca", "get k -w table --debug=false --cacert=x", "", ""},
		{"USER=root PASSWORD=p AUTH_JWT_TOKEN=t", "get k --user ann", "", ""},
		{"USER=root PASSWORD=p", "get k --user root", "password:p", ""},
		{"PASSWORD=p", "get k --user ann", "password:p", ""},
		{"PASSWORD=p", "get k --user ann:q", "", ""},
		{"ENDPOINTS=a", "put k -- --endpoints", "endpoints:a", ""},
		{"ENDPOINTS=a", "get k --password -dx", "endpoints:a", ""},

		// A command that etcdctl starts must find the cluster that the variables name.
		{"API=3 PEERS=a", "lock l script", "api:3 peers:a", "ignoring ETCDCTL_PEERS,"},
		{"ENDPOINTS=a", "--endpoints b lock l script", "", refusal},
		{"DISCOVERY_SRV=s", "watch k --endpoints b -- script", "", refusal},
		{"ENDPOINTS=a", "watch -i --endpoints b", "", refusal},
		{"ENDPOINTS=a", "lock --ttl 5 l --endpoints b", "", ""},
		{"ENDPOINTS=a", "watch k --endpoints b", "", ""},
	} {
		environ := []string{"HOME=/root"}
		for _, v := range strings.Fields(c.variables) {
			environ = append(environ, etcdctlPrefix+v)
		}
		said := new(strings.Builder)
		got, err := readEtcdctlVariables(environ).fitTo(parseEtcdctlLine(strings.Fields(c.line)), said)
		if err != nil {
			fmt.Fprint(said, err)
		}
		saysRight := strings.Contains(said.String(), c.says) && (said.Len() == 0) == (c.says == "")
		if fmt.Sprint(got) != "map["+c.want+"]" || !saysRight {
			t.Errorf("%s %s: got %v and %q, want %s and %q", c.variables, c.line, got, said, c.want, c.says)
		}
	}
}

func TestEtcdctlSaysThatAVariableOutranksTheFile(t *testing.T) {
	file := writeFile(t, filepath.Join(t.TempDir(), "node.yaml"), "host: 127.0.0.77\n")
	flags, args := ownFlags([]string{"--config", file, "get", "k"})
	g, said := gathered{inputs: inputs{needs: needAgent | needEtcd, flags: flags}}, new(strings.Builder)
	defaults, variables, err := g.prepareEtcdctl(t.Context(), args, []string{"ETCDCTL_ENDPOINTS=b:2379"}, said)
	setsEndpoints := slices.ContainsFunc(defaults, func(flag string) bool { return strings.HasPrefix(flag, "--endpoints") })
	if err != nil || setsEndpoints || variables["endpoints"] != "b:2379" || !strings.Contains(said.String(), "variables choose the endpoints") {
		t.Errorf("got %q, %v, %v and %q", defaults, variables, err, said)
	}
}
