package cli

import (
	"fmt"
	"io"
	"runtime"
	"runtime/debug"

	etcdversion "go.etcd.io/etcd/api/v3/version"
)

// thisRelease is the release that this source is. Between releases it is the next one with "-dev",
// so that builds sort before that release. The Makefile reads this line.
const thisRelease = "0.6.0"

// version is quorate's own. Main sets it.
var version = thisRelease + "+dev"

// versionOf prefers the version that the linker set, then the module's tag, which `go install` records.
func versionOf(linked string, info *debug.BuildInfo) string {
	switch {
	case linked != "dev":
		return linked
	case info != nil && info.Main.Version == "v"+thisRelease:
		return thisRelease
	}
	return thisRelease + "+dev"
}

type versionCmd struct{ report }

func (c versionCmd) Run(out io.Writer) error {
	if c.Output == "json" {
		return writeJSON(out, map[string]string{"quorate": version, "etcd": etcdversion.Version, "go": runtime.Version()})
	}
	fmt.Fprintf(out, "quorate %s\netcd %s (built in)\n%s\n", version, etcdversion.Version, runtime.Version())
	return nil
}
