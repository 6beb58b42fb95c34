package cli

import (
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/alecthomas/kong"
)

// outliveReader lets a command with --yes finish after the reader of its output has exited, as in
// `quorate recover --yes | head -1`. SIGPIPE would end it between its preview and its order, without
// a message. Other commands still end then, so that `status --watch | head` does.
func outliveReader(k *kong.Context) (undo func()) {
	broken := make(chan os.Signal, 1)
	if slices.ContainsFunc(k.Flags(), func(f *kong.Flag) bool { return f.Name == "yes" && f.Target.Bool() }) {
		signal.Notify(broken, syscall.SIGPIPE) // unlike Ignore, child processes do not inherit this
	}
	return func() { signal.Stop(broken) }
}
