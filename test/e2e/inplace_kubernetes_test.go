//go:build integration

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestInPlaceWarnsOfKubernetes: the warnings come in a dry run, before the question, and with a copy.
// That of the nodes comes again beside the command that starts etcd.
func TestInPlaceWarnsOfKubernetes(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	a := r.machine("a", 11)
	o, c := r.own(etcdbin.V36, []*host{a}), r.client("a")
	a.backUp()
	const namespace = `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"shop","uid":"1"%s}}`
	whole := r.putStored(c, "/registry/namespaces/shop", fmt.Sprintf(namespace, ""))
	at := fmt.Sprint(r.putStored(c, "/registry/namespaces/shop", fmt.Sprintf(namespace, `,"deletionTimestamp":"2100-01-01T00:00:00Z"`)))
	r.putStored(c, "/registry/minions/late", `{"apiVersion":"v1","kind":"Node"}`)
	const later = "joined later: late."
	wantWarnings := func(args ...string) {
		t.Helper()
		out, _ := a.command(append(args, "--at", at)...)
		beforeQuestion, _, _ := strings.Cut(out, "Replace the data")
		if err := containsAll(beforeQuestion, []string{fmt.Sprintf("--at history=1/0@%d, just before the deletion of namespace/shop", whole), later}); err != nil {
			t.Errorf("%q: %v", args, err)
		}
	}
	wantWarnings("restore", "--in-place", "--dry-run")
	wantWarnings("restore", "--to", t.TempDir())
	wantWarnings("backup", "export", t.TempDir()+"/snapshot.db")
	o.stopEtcd(a)
	wantWarnings("restore", "--in-place", "-o", "json") // the preview and the question then share a stream with the warnings
	if out := a.restoreInPlace("--at", fmt.Sprint(whole)); strings.Contains(out, "terminating") || strings.Count(out, later) != 2 {
		t.Errorf("want only the warning of the node, twice: %s", out)
	}
}
