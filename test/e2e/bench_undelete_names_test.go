//go:build integration && long

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// BenchmarkUndeleteNames brings back ClusterRoles, and undoes an edit, among 30,000 custom resources, which are stored
// as JSON and each have an owner. Hardly any log follows the snapshot, so a restore is at its fastest.
func BenchmarkUndeleteNames(b *testing.B) {
	const objects, names, rounds = 30_000, 100, 5
	r := newRig(b, "--size=1", "--backup-verify-interval=0")
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(time.Minute, "a")
	k := kubeKeys{r, r.client("a"), "/registry/"}
	k.put("namespaces/default", "Namespace", "")
	r.put(k.client, "/registry/apiextensions.k8s.io/customresourcedefinitions/things.example.org",
		`{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","spec":{"group":"example.org","names":{"kind":"Thing","plural":"things"}}}`)
	for some := range slices.Chunk(objectsFrom(0, objects), 100) {
		var puts []clientv3.Op
		for _, i := range some {
			puts = append(puts, clientv3.OpPut(fmt.Sprint("/registry/example.org/things/default/", i), ownedThing(i)))
		}
		_, err := k.client.Txn(b.Context()).Then(puts...).Commit()
		must(b, err)
	}
	var roles []string
	for i := range names + 1 {
		roles = append(roles, fmt.Sprint("clusterroles/role-", i))
		k.put(roles[i], "ClusterRole", "")
	}
	r.backup(a)

	var restore, one, many, versions, edit []float64
	for range rounds {
		before, err := k.client.Put(b.Context(), "k", "v")
		must(b, err)
		k.delete(roles...)
		r.awaitShipped(k.client)
		restore = append(restore, secondsOf(b, r, "restore", "--store", r.store, "--cluster", "test", "--to", b.TempDir(), "--at", fmt.Sprint(before.Header.Revision)))
		one = append(one, secondsOf(b, r, "undelete", "--yes", a.agentFlag(), roles[0]))
		r.awaitShipped(k.client)
		many = append(many, secondsOf(b, r, append([]string{"undelete", "--yes", a.agentFlag()}, roles[1:]...)...))
		r.putStored(k.client, "/registry/example.org/things/default/0", strings.Replace(ownedThing(0), `"k0"`, `"edited"`, 1))
		versions = append(versions, secondsOf(b, r, "rewind", a.agentFlag(), "things.example.org/0"))
		edit = append(edit, secondsOf(b, r, "rewind", "--yes", a.agentFlag(), "things.example.org/0", "--at", fmt.Sprint(before.Header.Revision)))
		if back := len(kubeKeys{r, k.client, "/registry/clusterroles/"}.all()); back != len(roles) {
			b.Fatalf("etcd has %d ClusterRoles, want %d", back, len(roles))
		}
	}
	middle := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[rounds/2] }
	b.Logf("seconds for a restore %.2f, one name %.2f, and 100 names %.2f", restore, one, many)
	row(b, "s to undelete one name among 30,000 objects, against a restore", "%.2f", middle(one), middle(restore), middle(one)/middle(restore), "<= 2")
	row(b, "s to undelete 100 names, against one", "%.2f", middle(many), middle(one), middle(many)/middle(one), "<= 1.5")
	row(b, "s to list an object's versions, against a restore", "%.2f", middle(versions), middle(restore), middle(versions)/middle(restore), "<= 2")
	row(b, "s to rewind an object, against a restore", "%.2f", middle(edit), middle(restore), middle(edit)/middle(restore), "<= 3")
}

// ownedThing is a custom resource of 2 KiB.
func ownedThing(i int) string {
	var spec []string
	for j := range 45 {
		spec = append(spec, fmt.Sprintf(`"k%d":"%030d"`, j, i*j))
	}
	owner := fmt.Sprintf(`{"apiVersion":"example.org/v1","kind":"Group","name":"group-%d","uid":"%036[1]d"}`, i/10)
	return fmt.Sprintf(`{"apiVersion":"example.org/v1","kind":"Thing","metadata":{"name":"%d","ownerReferences":[%s],"uid":"thing-%[1]d"},"spec":{%[3]s}}`, i, owner, strings.Join(spec, ","))
}

// secondsOf times a command.
func secondsOf(b *testing.B, r *rig, args ...string) float64 {
	syscall.Sync()
	began := time.Now()
	must(b, r.patiently(b.Context(), args...))
	return time.Since(began).Seconds()
}
