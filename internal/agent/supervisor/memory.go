package supervisor

import "strings"

// memoryHint returns what to add to the description of an exit that lack of memory explains, else "".
// The kernel's OOM killer leaves no trace but SIGKILL, which the agent sends only to an etcd that it stops.
func memoryHint(exit, lastError string) string {
	if exit != "signal: killed" && !strings.Contains(lastError, "out of memory") && !strings.Contains(lastError, "cannot allocate memory") {
		return ""
	}
	return "; unless someone killed it, the likely cause is lack of memory: check the kernel's log, and add memory. " +
		"etcd also holds thousands of recent writes in memory, so with large ones lower its --snapshot-count and --snapshot-catchup-entries"
}
