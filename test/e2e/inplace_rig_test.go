//go:build integration

package e2e

import (
	"regexp"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// restoreInPlace runs the command as on the host, and wants it to succeed.
func (h *host) restoreInPlace(more ...string) string {
	h.r.t.Helper()
	out, code := h.command(append([]string{"restore", "--in-place", "--yes"}, more...)...)
	if code != 0 {
		h.r.t.Fatalf("restoring %s with %q: exit code %d: %s", h.name, more, code, out)
	}
	return out
}

// printed returns the indented commands below a heading of a restore's output.
func (r *rig) printed(output, heading string) []string {
	r.t.Helper()
	block := regexp.MustCompile(regexp.QuoteMeta(heading) + `.*\n((?:    .*\n)+)`).FindStringSubmatch(output)
	if block == nil {
		r.t.Fatalf("no commands follow %q in:\n%s", heading, output)
	}
	return strings.Split(strings.TrimSpace(block[1]), "\n")
}

// paste runs printed commands in a shell on the host, and returns their output.
func (h *host) paste(commands ...string) string {
	h.r.t.Helper()
	script := "set -e; sudo() { \"$@\"; }; quorate() { yes | \"$0\" \"$@\"; }\n" + strings.Join(commands, "\n")
	out, errOut, code := h.r.quorateBy([]string{"env", "-u", "QUORATE_CONFIG", "QUORATE_DATA_DIR=" + h.dataDir(), "bash", "-c", script})
	if code != 0 {
		h.r.t.Fatalf("%q: exit code %d: %s%s", commands, code, out, errOut)
	}
	return out + errOut
}

// servesAndIsBackedUp wants each member to have the restored value and take a write, which reaches the store.
func (o *owned) servesAndIsBackedUp(key, value string) {
	o.t.Helper()
	var c *clientv3.Client
	for _, h := range o.members {
		c = o.client(h.name)
		o.wantValue(c, key, value)
		o.put(c, "after", h.name)
	}
	o.putStored(c, "after", "stored after "+value)
}
