package cli

import (
	"os"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/config"
)

// expandKeys returns the arguments of an operating command with the flags that its --keys stands
// for, and whether the command must be parsed again. Package config does this for an agent's settings.
func expandKeys(k *kong.Context, args []string) (_ []string, changed bool) {
	given := flagsOf(k)
	keys := given["keys"]
	if _, ok := selected[operating](k); !ok || keys.value == "" {
		return args, false
	}
	var added []string
	switch {
	case !hasFlag(k.Selected(), "backup-key-dir"), given.has("backup-key-dir"):
	case keys.typed:
		added = append(added, "--backup-key-dir="+keys.value)
	default: // a variable gives way to the node's single keys
		_ = os.Setenv("QUORATE_BACKUP_KEY_DIR", keys.value)
	}
	_, issues := selected[*tlsIssue](k)
	namesCA := issues && keys.typed && !given.has("tls-dir") // also beside an etcd that has another
	if namesCA || hasFlag(k.Selected(), "tls-dir") && keysGiveTLS(given) {
		added = append(added, "--tls-dir="+keys.value)
	}
	end := slices.Index(args, "--")
	if end < 0 {
		end = len(args)
	}
	return slices.Concat(args[:end], added, args[end:]), true
}

// keysGiveTLS is false if the command has a certificate, or takes one from this machine's agent.
// That agent may run beside an etcd that has its owner's CA, or none.
func keysGiveTLS(given givenFlags) bool {
	switch {
	case given.has("tls-dir", "cert-file", "trusted-ca-file", "cert", "cacert"):
		return false
	case given.has("agent", "endpoints"), given.typed("peers"):
		return true
	}
	own := defaultAgent()
	if !own.Exists() {
		return given.typed("keys") || !given.has("config")
	}
	node, _ := config.Config{}.CompletedBy(own) // loadFile reports what is wrong with the record
	return given.typed("keys") && node.TLSDir != ""
}
