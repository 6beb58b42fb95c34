package access

import (
	"strings"
	"syscall"
)

// Capability is what lets root read something that another user owns.
type Capability = string

// The capabilities for another user's files, and for the settings of its processes.
const (
	Files     Capability = "DAC_OVERRIDE or DAC_READ_SEARCH"
	Processes Capability = "SYS_PTRACE"
)

// Advice returns what to append to the message of a failed read of etcd's files or settings.
// It is empty unless permission was denied.
func Advice(failure string, needs ...Capability) string {
	if !strings.Contains(failure, syscall.EACCES.Error()) {
		return ""
	}
	return "; run the agent as etcd's user, or as root with the capability " + strings.Join(needs, ", and ") + "; if it does, check SELinux, AppArmor and user namespaces"
}
