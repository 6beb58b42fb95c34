package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"

	"go.etcd.io/etcd/etcdctl/v3/ctlv3"

	"github.com/quorate/quorate/internal/config"
)

// etcdctlCmd is only for the help: Main starts etcdctl before any parsing.
type etcdctlCmd struct {
	Arguments []string `arg:"" optional:"" help:"etcdctl's own command and flags. Before the command, --config FILE names the node's configuration file, and --keys DIR gives a certificate from the cluster's keys."`
}

// runEtcdctl runs etcd's own etcdctl in this process. After a failure, etcdctl exits by itself.
//
// The node's settings become flags in os.Args, which other processes cannot see. As variables
// they would reach the commands that `lock` and `watch` start.
func runEtcdctl(args []string, errOut io.Writer) int {
	flags, args := ownFlags(args)
	g := gathered{inputs: inputs{needs: needAgent | needEtcd, flags: flags}}
	defaults, variables, err := g.prepareEtcdctl(context.Background(), args, os.Environ(), errOut)
	if err != nil {
		fmt.Fprintln(errOut, "quorate:", err)
		return 2
	}
	unset(g.added, "")
	variables.export()
	if dir, ok := keysIn(defaults); ok {
		return runEtcdctlWithKeys(dir, slices.Concat(defaults[1:], args), errOut)
	}
	os.Args = slices.Concat([]string{"etcdctl"}, defaults, args)
	ctlv3.MustStart()
	return 0
}

// prepareEtcdctl returns the flags to put before args, and the variables. No variable names one of the flags.
func (g *gathered) prepareEtcdctl(ctx context.Context, args, environ []string, warnings io.Writer) ([]string, etcdctlVariables, error) {
	line := parseEtcdctlLine(args)
	variables, err := readEtcdctlVariables(environ).fitTo(line, warnings)
	if err != nil {
		return nil, nil, err
	}
	given := etcdctlSettings(line, variables)
	if file := g.flags["config"]; file.typed && file.value != "" && given.has(clusterSettings...) && !given.typed(clusterSettings...) {
		fmt.Fprintf(warnings, "warning: ETCDCTL_ variables choose the endpoints, and %s does not\n", file.value)
	}
	defaults, err := g.etcdctlDefaults(ctx, given, warnings)
	if _, runsAgain := keysIn(defaults); given.has("discovery-srv") && !given.has("endpoints") && !runsAgain {
		defaults = append(defaults, "--endpoints=") // without a usable record, etcdctl would use 127.0.0.1:2379
	}
	return defaults, variables, err
}

// keysIn returns the directory of --keys, which is the first of the defaults if it is among them.
func keysIn(defaults []string) (dir string, ok bool) {
	if len(defaults) == 0 {
		return "", false
	}
	return strings.CutPrefix(defaults[0], "--keys=")
}

// ownFlags takes --config and --keys, which etcdctl does not have, from their variables and from
// before etcdctl's command. After it, --keys is a flag of `lease timetolive`.
func ownFlags(args []string) (flags givenFlags, rest []string) {
	flags = givenFlags{}
	if path, set := os.LookupEnv("QUORATE_CONFIG"); set {
		flags["config"] = givenFlag{value: path}
	}
	flags["keys"] = givenFlag{value: os.Getenv("QUORATE_KEYS")}
	for len(args) > 0 && strings.HasPrefix(args[0], "-") && args[0] != "--" {
		name, value, hasValue := strings.Cut(args[0], "=")
		name = cmp.Or(etcdctlShortFlags[name], strings.TrimPrefix(name, "--"))
		isOwn, length := name == "config" || name == "keys", 1
		if takesValue := isOwn || slices.Contains(etcdctlValueFlags, name); takesValue && !hasValue && len(args) > 1 {
			value, length = args[1], 2
		}
		if isOwn {
			flags[name] = givenFlag{value: value, typed: true}
		} else {
			rest = append(rest, args[:length]...)
		}
		args = args[length:]
	}
	return flags, append(rest, args...)
}

// etcdctlDefaults chooses the cluster as other commands do, and returns the flags that lead to it.
func (g *gathered) etcdctlDefaults(ctx context.Context, given givenFlags, warnings io.Writer) ([]string, error) {
	bypassProxyForMetadata()
	keys, isChosen := g.flags["keys"], given.has(clusterSettings...)
	if keys.typed && keys.value != "" && isChosen {
		return []string{"--keys=" + keys.value}, nil
	}
	if g.findNode(); isChosen {
		g.dev = devAbsent
	}
	chosen := g.resolve(ctx, nil, warnings)
	fmt.Fprint(warnings, g.devNotice(chosen, "--endpoints"))
	switch chosen {
	case refuseInvalidFile:
		return nil, g.invalid
	case ignoreInvalidFile:
		fmt.Fprintf(warnings, "warning: ignoring %s: %v\n", g.path, g.invalid)
		return nil, nil
	case fromDevCluster:
		files := g.local.OperatorFiles()
		node := config.Config{ServerTLS: config.ServerTLS{CertFile: files.Cert, KeyFile: files.Key, TrustedCAFile: files.CA}}
		return append(etcdctlTLS(node, given), "--endpoints="+g.local.Endpoints()), nil
	case fromNamedFile, fromSystemFile:
		isRedirected := !isChosen && g.own.Exists() && g.base.OwnEtcd(ctx) != g.node.OwnEtcd(ctx) // by the record
		if isRedirected && etcdAnswers(ctx, g.base) {
			g.node = g.base
		}
	default: // in a container, the agent's settings are often variables
		var err error
		if g.node, err = config.Load(""); err != nil {
			fmt.Fprintf(warnings, "warning: ignoring the QUORATE_ variables: %v\n", err)
			return nil, nil
		}
	}
	if keys.typed && keys.value != "" {
		return []string{"--keys=" + keys.value, "--endpoints=" + strings.Replace(g.node.OwnEtcd(ctx), "http:", "https:", 1)}, nil
	}
	flags := etcdctlCredentials(ctx, g.node, keys.value, given, warnings)
	if !isChosen {
		flags = append(flags, "--endpoints="+g.node.OwnEtcd(ctx))
	}
	return flags, nil
}

// etcdctlCredentials returns the node's certificate and login only for members of its cluster.
// keys is QUORATE_KEYS, which may be the agent's own variable, and so counts only in their absence.
func etcdctlCredentials(ctx context.Context, node config.Config, keys string, given givenFlags, warnings io.Writer) []string {
	files, changed := node.Files(), withoutDefaults(ctx, node, given)
	mayUseKeys := keys != "" && node.TLSDir != "" && !given.has("cert", "cacert")
	if _, notANode := os.Stat(files.Cert); mayUseKeys && notANode != nil {
		return []string{"--keys=" + keys}
	}
	to := server{kind: serverMember}
	if needsNothing := given.has("cacert") && given.has("cert"); changed.has(clusterSettings...) && files.CA != "" && !needsNothing {
		to = serverBehind(ctx, node, changed)
	}
	switch {
	case to.kind == serverMember:
		return slices.Concat(etcdctlTLS(node, given), etcdctlLogin(node, changed, warnings))
	case to.kind == serverSameCA && mayUseKeys:
		return []string{"--keys=" + keys}
	case to.why != nil && !given.has("cert"):
		fmt.Fprintf(warnings, "warning: not using this node's certificate: %v; for another cluster, pass --keys, or --cacert, --cert and --key\n", to.why)
	}
	if to.kind == serverSameCA && !given.has("cacert") {
		return []string{"--cacert=" + files.CA}
	}
	return nil
}

// withoutDefaults leaves out an endpoint and a CA that are the node's own, as those in a profile often are.
func withoutDefaults(ctx context.Context, node config.Config, given givenFlags) givenFlags {
	given = maps.Clone(given)
	if hasSecrets := node.EtcdUser != "" || node.Files().CA != ""; hasSecrets && given.has("endpoints") {
		own, endpoint := node.OwnEtcd(ctx), given["endpoints"].value
		if endpoint == own || !strings.Contains(endpoint, "://") && strings.HasSuffix(own, "://"+endpoint) {
			delete(given, "endpoints")
		}
	}
	if ca := node.Files().CA; ca != "" && given["cacert"].value == ca {
		delete(given, "cacert")
	}
	return given
}

// etcdAnswers reports that a node's settings lead to a running etcd.
func etcdAnswers(ctx context.Context, node config.Config) bool {
	answer, err := node.Files().HTTPClient(probeLimit).Get(node.OwnEtcd(ctx) + "/version")
	if err != nil {
		return os.IsTimeout(err) // a slow one is still the one that is meant
	}
	answer.Body.Close()
	return answer.StatusCode != http.StatusBadRequest // as from a TLS port
}

// etcdctlTLS returns the node's CA and certificate, each unless the user has given one.
func etcdctlTLS(node config.Config, given givenFlags) (flags []string) {
	files := node.Files()
	if files.CA != "" && !given.has("cacert") {
		flags = append(flags, "--cacert="+files.CA)
	}
	if files.CA != "" && files.Cert != "" && !given.has("cert", "key") { // without a CA, etcd asks for no certificate
		flags = append(flags, "--cert="+files.Cert, "--key="+files.Key)
	}
	return flags
}

// etcdctlLogin returns the agent's etcd user, unless the user has chosen an identity. The password
// goes only to this node, or over TLS that etcdctl checks against this node's CA.
func etcdctlLogin(node config.Config, given givenFlags, warnings io.Writer) []string {
	endpoints := strings.ToLower(given["endpoints"].value)
	verified := node.Files().CA != "" && !given.has("cacert", "insecure-skip-tls-verify") &&
		!strings.Contains(endpoints, "http:") && !strings.Contains(endpoints, "unix:")
	switch {
	case node.EtcdUser == "", given.has("user", "auth-jwt-token", "cert"):
		return nil
	case given.has("password"):
		return []string{"--user=" + node.EtcdUser}
	case given.has("discovery-srv"), given.has("endpoints") && !verified:
		return nil
	case given.has("debug"): // it prints every flag, so etcdctl asks for the password instead
		return []string{"--user=" + node.EtcdUser}
	}
	password, err := node.Password()
	if err != nil {
		fmt.Fprintf(warnings, "warning: not logging in as %s: %v\n", node.EtcdUser, err)
		return nil
	}
	return []string{"--user=" + node.EtcdUser, "--password=" + password.Reveal()}
}
