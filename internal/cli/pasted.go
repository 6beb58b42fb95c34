package cli

import (
	"fmt"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/config/human"
)

// reachingFlags say which agent a command asks, and how.
var reachingFlags = []string{"config", "agent", "peers", "agent-port", "tls-dir", "cert-file", "key-file", "trusted-ca-file", "server-name"}

// clusterFlags returns those of the reachingFlags that were typed, quoted for a shell, to append to a printed command.
func clusterFlags(k *kong.Context) (text string) {
	for _, f := range k.Flags() {
		if slices.Contains(reachingFlags, f.Name) && onCommandLine(k, f.Name) {
			text += " --" + f.Name + "=" + human.ShellWord(fmt.Sprint(f.Target.Interface()))
		}
	}
	return text
}
