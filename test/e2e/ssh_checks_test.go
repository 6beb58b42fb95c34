//go:build integration

package e2e

import (
	"testing"
)

// TestSSHStartChecks: the host tries the settings as the service's user before anything is installed
// or restarted. A refusal that only the running agents can find ends the wait at once.
func TestSSHStartChecks(t *testing.T) {
	t.Parallel()
	r := newSSHRig(t)
	a := r.boot("a", 11, nil)
	deploying := func(more ...string) []string {
		return r.deploying([]string{"a"}, append([]string{"--accept-new", "--size", "1"}, more...)...)
	}
	storeless := r.ssh("deploy", []string{"a"}, "--accept-new", "--size", "1", "--max-fsync", "10s")
	r.says(r.q(2, storeless...), "store: not given, so this cluster would have no backups")
	a.pristine()

	a.sh("mkdir -m 0755 /srv/roots")
	r.says(r.q(1, deploying("--store", "file:///srv/roots", "--etcd-flags=--auto-compaction-retention=banana")...),
		"no-go: a: store: file:///srv/roots", "no-go: a: etcd does not start with these flags", "nothing was changed on any host")
	a.pristine()

	// Data that appears after the check is refused by the agent.
	a.sh(`printf '#!/bin/sh\nmkdir -p /var/lib/quorate/data/member/snap/db\nexec /usr/sbin/useradd.real "$@"\n' >/usr/sbin/useradd.new && ` +
		"chmod +x /usr/sbin/useradd.new && mv /usr/sbin/useradd /usr/sbin/useradd.real && mv /usr/sbin/useradd.new /usr/sbin/useradd")
	r.says(r.q(1, deploying()...), "\ngo\n", "quorate: a: refuse: not bootstrapping", "see `quorate manual codes#unused_etcd_data`", "rolled back")
	r.says(r.q(1, deploying("--check")...), "no-go: a: refuse: not bootstrapping", "/var/lib/quorate/data/member")
}
