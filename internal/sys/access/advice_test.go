package access

import (
	"strings"
	"testing"
)

func TestAdvice(t *testing.T) {
	if got := Advice("open /var/lib/etcd: permission denied", Processes, Files); !strings.Contains(got, "capability SYS_PTRACE, and DAC_OVERRIDE") {
		t.Errorf("denied: %q", got)
	}
	if got := Advice("read /var/lib/etcd: input/output error", Files); got != "" {
		t.Errorf("another error: %q", got)
	}
}
