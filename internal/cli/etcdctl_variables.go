package cli

import (
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
)

// This file makes a shell profile's ETCDCTL_ variables fit the built-in etcdctl. That exits if a flag
// has a variable beside it, warns of the v2 etcdctl's, and lets some variables outrank a flag.

const etcdctlPrefix = "ETCDCTL_"

// etcdctlVariables are the values of ETCDCTL_ variables, by the name of the flag: ETCDCTL_CA_FILE is ca-file.
type etcdctlVariables map[string]string

func etcdctlVariable(flag string) string {
	return etcdctlPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// readEtcdctlVariables leaves out the empty ones, which mean nothing.
func readEtcdctlVariables(environ []string) etcdctlVariables {
	v := etcdctlVariables{}
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		flag := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, etcdctlPrefix), "_", "-"))
		if name == etcdctlVariable(flag) && value != "" {
			v[flag] = value
		}
	}
	return v
}

// export makes these the only ETCDCTL_ variables of this process.
func (v etcdctlVariables) export() {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, etcdctlPrefix) {
			_ = os.Unsetenv(name)
		}
	}
	for flag, value := range v {
		_ = os.Setenv(etcdctlVariable(flag), value)
	}
}

// Only the v2 etcdctl reads these. They stay without effect, because an old profile may name ports that are long closed.
var (
	v2Endpoints = []string{"endpoint", "peers"}
	v2Settings  = append([]string{"api", "ca-file", "cert-file", "key-file", "username"}, v2Endpoints...)
)

// clusterSettings choose the cluster.
var clusterSettings = []string{"endpoints", "discovery-srv"}

// fitTo returns the variables with which etcdctl runs this line. The line outranks a variable.
func (v etcdctlVariables) fitTo(line etcdctlLine, notes io.Writer) (etcdctlVariables, error) {
	fit := maps.Clone(v)
	for name := range v {
		if !v.isOutranked(name, line.flags) {
			continue
		}
		if line.startsCommands() && slices.Contains(clusterSettings, name) {
			return nil, fmt.Errorf("a flag and %s both choose the cluster, and the command that `%s` starts might use another one than you mean; give only one of them",
				etcdctlVariable(name), line.words[0])
		}
		delete(fit, name)
	}
	isChosen := line.flags.has(clusterSettings...) || fit["endpoints"] != "" || fit["discovery-srv"] != ""
	for _, name := range v2Endpoints {
		if v[name] != "" && !isChosen {
			fmt.Fprintf(notes, "warning: ignoring %s, which only the v2 etcdctl reads; to use it, set ETCDCTL_ENDPOINTS\n", etcdctlVariable(name))
		}
	}
	if v["api"] == "2" {
		fmt.Fprintln(notes, "warning: ignoring ETCDCTL_API=2: this etcdctl has only the v3 API")
	}
	if !line.startsCommands() { // etcdctl warns of them, but an older one that it starts may need them
		maps.DeleteFunc(fit, func(name, _ string) bool { return slices.Contains(v2Settings, name) })
	}
	if _, err := csv.NewReader(strings.NewReader(fit["endpoints"])).Read(); err != nil && fit["endpoints"] != "" { // etcdctl would use 127.0.0.1:2379
		return nil, fmt.Errorf("ETCDCTL_ENDPOINTS: %q is not a list of endpoints: %w", fit["endpoints"], err)
	}
	return fit, nil
}

// isOutranked reports that the command line sets the same thing as the variable, by any flag.
func (v etcdctlVariables) isOutranked(name string, typed givenFlags) bool {
	switch name {
	case "endpoints", "discovery-srv":
		return typed.has(clusterSettings...)
	case "user", "auth-jwt-token":
		return typed.has("user", "auth-jwt-token")
	case "password":
		user, owner := typed["user"].value, v["user"]
		isAnothers := typed.has("user") && owner != "" && owner != user
		return typed.has("password") || strings.Contains(user, ":") || isAnothers
	}
	return typed.has(name)
}

// etcdctlSettings returns what the line and the variables set. A switch that a variable turns off is not set.
func etcdctlSettings(line etcdctlLine, variables etcdctlVariables) givenFlags {
	given := maps.Clone(line.flags)
	for name, value := range variables {
		if on, _ := strconv.ParseBool(value); on || name != "debug" && name != "insecure-skip-tls-verify" {
			given[name] = givenFlag{value: value}
		}
	}
	return given
}
