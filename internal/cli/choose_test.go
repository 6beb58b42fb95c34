package cli

import (
	"slices"
	"strings"
	"testing"
)

// machine is what a command would find if it looked. Its file is that of the cluster "prod".
type machine struct {
	dev     devState
	service bool // the system file exists
	agent   bool // an agent answers the command's own flags
	typo    bool // the file is invalid
	record  bool // an agent has recorded its settings
	shared  bool // the store also holds the cluster "quorate"
}

// choiceOn parses a command line, which may begin with variables, and answers choose's
// questions from m. It returns them, followed by the final choice.
func choiceOn(t *testing.T, m machine, line string) (all []choice) {
	args := strings.Fields(line)
	for ; strings.HasPrefix(args[0], "QUORATE_"); args = args[1:] {
		name, value, _ := strings.Cut(args[0], "=")
		t.Setenv(name, value)
	}
	if m.service {
		useSystemFile(t, "")
	}
	parser, err := newParser()
	must(t, err)
	k, err := parser.Parse(args)
	must(t, err)
	for in := gather(k); ; {
		in.recorded = m.record
		next := choose(in)
		if slices.Contains(all, next) {
			t.Fatalf("%q again, after %q", next, all)
		}
		all = append(all, next)
		switch {
		case next == findDevCluster:
			in.dev = max(m.dev, devAbsent)
		case next == probeAgent && m.agent:
			in.agent = agentReachable
		case next == probeAgent:
			in.agent = agentUnreachable
		case next == lookInStore && m.shared:
			in.unnamed = unnamedStored
		case next == lookInStore:
			in.unnamed = unnamedNotSeen
		case next == loadFile && m.typo:
			in.file = fileInvalid
		case next == loadFile:
			in.file, in.store, in.cluster, in.dns = fileValid, "s3://prod", "prod", "route53://prod.example"
		default:
			return all
		}
	}
}

// TestChoose is the precedence. A row that changes makes a command act on another cluster.
func TestChoose(t *testing.T) {
	var (
		bare       = machine{}
		service    = machine{service: true}
		typo       = machine{service: true, typo: true}
		devRuns    = machine{dev: devRunning, service: true}
		everything = machine{dev: devRunning, service: true, agent: true}
	)
	const variable = "QUORATE_CONFIG=/dev/null "
	for _, row := range []struct {
		line string
		on   machine
		want choice
	}{
		// --config beats everything.
		{"recover --config /dev/null", everything, fromNamedFile},
		{"recover --config /dev/null --agent h", everything, fromNamedFile},
		{"restore --config /dev/null --store s3://other", everything, fromNamedFile},
		{"recover --config /dev/null", typo, refuseInvalidFile},

		// QUORATE_CONFIG beats the defaults, but not flags that may name another cluster.
		{variable + "recover", everything, fromNamedFile},
		{variable + "recover", typo, ignoreInvalidFile},
		{variable + "restore --store s3://prod --cluster prod", bare, fromNamedFile},
		{variable + "restore --store s3://other", bare, ignoreVariable},
		{variable + "restore --store s3://prod --cluster staging", bare, ignoreVariable},
		{variable + "restore --cluster staging", bare, fromNamedFile},
		{variable + "QUORATE_STORE=s3://other restore", bare, fromNamedFile},
		{variable + "dns sync --dns route53://prod.example", bare, fromNamedFile},
		{variable + "dns sync --dns route53://other.example", bare, ignoreVariable},
		{variable + "proxy", bare, fromNamedFile},
		{variable + "proxy --endpoints h:1", bare, ignoreVariable},
		{variable + "proxy --cacert f", bare, ignoreVariable},
		{variable + "proxy --cert f", bare, ignoreVariable},
		{variable + "backup import f --tls-dir d", bare, ignoreVariable},
		{variable + "tls issue a --role client --out o --tls-dir d", bare, fromNamedFile},

		// It also gives way to a named agent that answers, if the command needs nothing else.
		{variable + "recover --agent h", everything, fromFlags},
		{variable + "recover --agent h", bare, fromNamedFile},
		{variable + "recover --tls-dir d", everything, fromFlags},
		{variable + "recover --agent-port 1", everything, fromFlags},
		{variable + "QUORATE_AGENT_PORT=1 recover", everything, fromNamedFile},
		{variable + "QUORATE_PEERS=a=h recover", everything, fromFlags},
		{variable + "backup list --agent h", everything, fromFlags},
		{variable + "backup list --agent h --store s3://prod", everything, fromNamedFile},
		{variable + "dns plan --agent h", everything, fromNamedFile},
		{variable + "dns plan --agent h --dns route53://prod.example", everything, fromFlags},
		{variable + "journal --peers a=h", everything, fromNamedFile},

		// Without a named file: an agent that answers, a running dev cluster, the system file.
		{"rewind --at 5", everything, fromFlags},
		{"rewind --at 5", devRuns, fromDevCluster},
		{"rewind --at 5", service, fromSystemFile},
		{"rewind --at 5", machine{dev: devStopped, service: true}, fromSystemFile},
		{"rewind --at 5", machine{dev: devStopped}, ignoreStoppedDev},
		{"rewind --at 5", typo, ignoreInvalidFile},
		{"rewind --at 5", bare, fromFlags},

		// An agent is enough only for a command that can work with it alone.
		{"backup list", everything, fromFlags},
		{"restore", everything, fromDevCluster},
		{"backup import f", everything, fromDevCluster},
		{"dns plan", everything, fromDevCluster},
		{"tls issue a --role client --out o", service, fromSystemFile},

		// No default applies to a command that has what it needs.
		{"restore --store s3://other", devRuns, fromFlags},
		{"QUORATE_STORE=s3://other backup list", devRuns, fromFlags},
		{"journal --file f", devRuns, fromFlags},
		{"dns plan --dns route53://other.example", devRuns, fromFlags},
		{"tls issue a --role client --out o --tls-dir d", devRuns, fromFlags},
		{"proxy", devRuns, fromFlags},

		// The node's own store keeps its credentials, and its cluster unless the command works on another.
		{"restore --store s3://prod", devRuns, fromOwnStore},
		{"restore --store s3://prod/?region=eu-west-1", machine{record: true}, fromOwnStore},
		{"restore --store s3://prod?endpoint=http://h", service, fromFlags},
		{"restore --store s3://prod/other", service, fromFlags},
		{"restore --store s3://prod --cluster staging", service, onlyCredentials},
		{"restore --store s3://prod", machine{service: true, shared: true}, onlyCredentials},
		{"restore --store s3://prod --cluster prod", machine{service: true, shared: true}, fromOwnStore},
		{"restore --store s3://prod --config=", service, fromFlags},
		{"restore --store s3://prod", typo, fromFlags},

		// An agent's record has the rank of the system file.
		{"restore", machine{record: true}, fromSystemFile},
		{"restore", machine{record: true, dev: devRunning}, fromDevCluster},
		{"restore --config=", machine{record: true}, fromFlags},
		{"recover", machine{record: true, agent: true}, fromFlags},
		{"recover --peers a=h", machine{record: true}, fromFlags},
		{"run", machine{record: true}, fromFlags},

		// Other agents or another name turn off the dev cluster; an empty --config, the system file.
		{"recover --agent h", devRuns, fromSystemFile},
		{"QUORATE_PEERS=a=h recover", devRuns, fromSystemFile},
		{"restore --cluster staging", devRuns, fromSystemFile},
		{"restore --cluster dev", devRuns, fromDevCluster},
		{"recover --config=", service, fromFlags},
		{"QUORATE_CONFIG= recover", service, fromFlags},
		{variable + "recover --config=", devRuns, fromDevCluster},

		// The agent's own settings never come from the dev cluster.
		{"run", everything, fromSystemFile},
		{"doctor", everything, fromSystemFile},
		{"explain --agent h", everything, fromSystemFile},
		{"run --peers a=h", everything, fromFlags},
		{"run --config=", everything, fromFlags},
		{variable + "run --peers a=h", everything, fromNamedFile},
		{"run", bare, fromFlags},

		// Commands that set up other machines take no default from this one.
		{"cloud-init", everything, fromFlags},
		{"ssh deploy --hosts h", everything, fromFlags},
	} {
		t.Run(row.line, func(t *testing.T) {
			if got := choiceOn(t, row.on, row.line); got[len(got)-1] != row.want {
				t.Errorf("on %+v: %q, want %q", row.on, got, row.want)
			}
		})
	}
}

// TestChooseLooksNoFurther: a probe can take seconds, and the system file brings the service's credentials.
func TestChooseLooksNoFurther(t *testing.T) {
	for _, row := range []struct {
		line string
		on   machine
		want []choice
	}{
		{"status", machine{}, []choice{findDevCluster, fromFlags}},
		{"status", machine{service: true}, []choice{findDevCluster, probeAgent, loadFile, fromSystemFile}},
		{"status", machine{service: true, agent: true}, []choice{findDevCluster, probeAgent, fromFlags}},
		{"restore", machine{service: true, dev: devRunning}, []choice{findDevCluster, fromDevCluster}},
		{"status --agent h --config /dev/null", machine{}, []choice{loadFile, fromNamedFile}},
		{"backup list --store s3://other", machine{service: true}, []choice{loadFile, fromFlags}},
	} {
		t.Run(row.line, func(t *testing.T) {
			if got := choiceOn(t, row.on, row.line); !slices.Equal(got, row.want) {
				t.Errorf("on %+v: %q, want %q", row.on, got, row.want)
			}
		})
	}
}

// TestEveryCommandsNeeds checks the needs against the command's flags.
func TestEveryCommandsNeeds(t *testing.T) {
	parser, err := newParser()
	must(t, err)
	for _, n := range parser.Model.Leaves(false) {
		command := n.Target.Addr().Interface()
		needs := neededBy(n)
		_, operates := command.(operating)
		if n.Target.FieldByName("Membership").IsValid() && needs != needSettings && n.Path() != "cloud-init" && n.Path() != "ssh deploy" {
			t.Errorf("%s takes this node's settings: give it a method `needs() need`", n.Path())
		}
		if operates == (needs == needNothing || needs == needSettings) {
			t.Errorf("%s: a command embeds nodeFile if, and only if, it needs an agent, a store, etcd, DNS or the CAs", n.Path())
		}
		for flag, need := range map[string]need{"agent": needAgent, "store": needStore, "endpoints": needEtcd, "dns": needDNS} {
			onlyPrinted := flag == "endpoints" && n.Path() == "tls issue"
			has := hasFlag(n, flag) && !onlyPrinted
			if operates && has != needs.has(need) {
				t.Errorf("%s has --%s: %t, but declares that need: %t", n.Path(), flag, has, needs.has(need))
			}
		}
	}
}
