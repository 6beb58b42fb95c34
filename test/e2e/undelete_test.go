//go:build integration

package e2e

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// kubeKeys writes objects as an API server that stores JSON does. Keys are given without the prefix.
type kubeKeys struct {
	r      *rig
	client *clientv3.Client
	prefix string
}

func (k kubeKeys) put(key, kind, moreMetadata string) {
	k.r.t.Helper()
	version := "v1"
	if strings.HasSuffix(kind, "Binding") {
		version = "rbac.authorization.k8s.io/v1"
	}
	if parts := strings.Split(key, "/"); len(parts) == 3 {
		moreMetadata += fmt.Sprintf(`,"namespace":%q`, parts[1])
	}
	k.r.put(k.client, k.prefix+key, fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"metadata":{"name":%q,"uid":%q%s}}`, version, kind, path.Base(key), key, moreMetadata))
}

func (k kubeKeys) delete(keys ...string) {
	k.r.t.Helper()
	for _, key := range keys {
		_, err := k.client.Delete(k.r.t.Context(), k.prefix+key)
		must(k.r.t, err)
	}
}

func (k kubeKeys) all() map[string]string {
	k.r.t.Helper()
	got, err := k.client.Get(k.r.t.Context(), k.prefix, clientv3.WithPrefix())
	must(k.r.t, err)
	values := map[string]string{}
	revisions := map[int64]bool{}
	for _, kv := range got.Kvs {
		if revisions[kv.ModRevision] {
			k.r.t.Errorf("%s has no revision of its own", kv.Key)
		}
		revisions[kv.ModRevision] = true
		values[strings.TrimPrefix(string(kv.Key), k.prefix)] = string(kv.Value)
	}
	return values
}

func (k kubeKeys) want(when string, want map[string]string) {
	k.r.t.Helper()
	if got := k.all(); !maps.Equal(got, want) {
		k.r.t.Errorf("%s, etcd has\n%v\nwant\n%v", when, got, want)
	}
}

// collectGarbage deletes the probes of undelete, as the garbage collector does.
func (k kubeKeys) collectGarbage() {
	ctx, probe := k.r.t.Context(), k.prefix+"leases/kube-system/quorate-undelete"
	puts := k.client.Watch(ctx, probe, clientv3.WithFilterDelete())
	go func() {
		for range puts {
			_, _ = k.client.Delete(ctx, probe) // the command fails without it
		}
	}()
}

// deleteShop fills a namespace and deletes it in a controller's steps, between other deletions.
// It calls halfway in the middle, and returns what etcd must hold after an undelete.
func (k kubeKeys) deleteShop(halfway func()) map[string]string {
	k.put("namespaces/shop", "Namespace", "")
	k.put("namespaces/shop-2", "Namespace", "")
	k.put("configmaps/shop/web", "ConfigMap", "")
	k.put("rolebindings/shop/clerk", "RoleBinding", "")
	for _, namespace := range []string{"shop", "shop-2"} {
		k.r.put(k.client, k.prefix+"secrets/"+namespace+"/till", "k8s:enc:aescbc:v1:first:\x00\xff\x80")
	}
	k.collectGarbage()
	want := k.all()

	k.put("rolebindings/shop/former", "RoleBinding", "")
	k.put("clusterrolebindings/former", "ClusterRoleBinding", "")
	k.put("configmaps/shop-2/web", "ConfigMap", "")
	k.put("events/shop/web.1", "Event", "")
	k.delete("rolebindings/shop/former")
	k.put("namespaces/shop", "Namespace", fmt.Sprintf(`,"deletionTimestamp":%q`, time.Now().UTC().Format(time.RFC3339)))
	k.delete("configmaps/shop/web", "clusterrolebindings/former")
	halfway()
	k.delete("configmaps/shop-2/web", "events/shop/web.1", "rolebindings/shop/clerk", "secrets/shop/till", "namespaces/shop")
	return want
}

// TestUndelete asks a follower's agent right after the deletion. The newest snapshot is from the
// middle of the deletion, and holds no earlier revision.
func TestUndelete(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	_, names := r.backedUp(3)
	leader, followers := r.led(names...)
	k, agent := kubeKeys{r, r.client(names...), "/registry/"}, followers[0].agentFlag()
	refuses := func(text string, args ...string) {
		t.Helper()
		before := k.all()
		if _, errOut, code := r.quorate(append([]string{"undelete", agent}, args...)...); code == 0 || !strings.Contains(errOut, text) {
			t.Errorf("%q: exit code %d, want %q in: %s", args, code, text, errOut)
		}
		k.want("after a refusal", before)
	}
	want := k.deleteShop(func() {
		if preview := r.does("undelete", agent, "namespace/shop", "--dry-run"); !strings.Contains(preview, "to cancel their deletion: 1 object") {
			t.Errorf("the preview during the deletion:\n%s", preview)
		}
		now, err := k.client.Put(t.Context(), "compact_rev_key", "")
		must(t, err)
		_, err = k.client.Compact(t.Context(), now.Header.Revision, clientv3.WithCompactPhysical())
		must(t, err)
		r.backup(leader)
	})
	deleted := k.all()
	preview := r.does("undelete", agent, "namespace/shop", "--dry-run")
	if !strings.Contains(preview, "/clerk") || !strings.Contains(preview, "/till") || strings.Contains(preview, "former") {
		t.Errorf("the preview:\n%s", preview)
	}
	k.want("after a dry run", deleted)
	refuses("not confirmed", "namespace/shop")
	refuses("namespace/shop", "namespace/shoop", "--yes")

	r.does("undelete", agent, "ns/shop", "--yes")
	k.want("after the undelete", want)
	if journal := r.journal(); len(regexp.MustCompile(`order: undelete \S+/shop.*, by ".+"`).FindAllString(journal, -1)) != 1 {
		t.Errorf("want one order in the journal:\n%s", journal)
	}

	k.put("configmaps/shop/web", "ConfigMap", `,"labels":{"changed":"later"}`)
	k.delete("rolebindings/shop/clerk")
	want = k.all()
	r.does("undelete", agent, "ns/shop", "--yes")
	k.want("after later changes and a second run", want)
	r.onlyEpochOne()
}

// TestUndeleteBackupOnly: two API servers share an etcd that requires a login. Only a command
// that can read the agent's key token may see or write their objects.
func TestUndeleteBackupOnly(t *testing.T) {
	t.Parallel()
	r := withAuth(t)
	a := r.machine("a", 11)
	r.own(etcdbin.V35, []*host{a}, "--bcrypt-cost", "4")
	r.put(r.client("a"), "k", "v")
	r.enableAuth(r.client("a"))
	a.backUp(r.flags[slices.Index(r.flags, "--etcd-user"):]...)
	root := r.asRoot("a")
	r.putStored(root, "k", "stored")

	usual, other := kubeKeys{r, root, "/registry/"}, kubeKeys{r, root, "/tenants/blue/"}
	usual.deleteShop(func() {})
	want, deleted := other.deleteShop(func() {}), usual.all()
	if out, code := a.command("undelete", "namespace/shop", "--etcd-prefix", "/tenants/blue", "--yes"); code != 0 {
		t.Fatal(out)
	}
	other.want("after the undelete", want)

	stranger := r.machine("x", 12)
	stranger.wantRefusal("permission denied", "undelete", a.agentFlag())
	stranger.wantRefusal("permission denied", "undelete", a.agentFlag(), "namespace/shop", "--yes")
	usual.want("under the other prefix", deleted)
	r.storeSays("order: undelete", "journal")
}

// TestUndeleteAll undoes one mistake in two namespaces. One object is still terminating, and a
// tool has created another again.
func TestUndeleteAll(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	_, names := r.backedUp(1)
	leader, _ := r.led(names...)
	k, agent := kubeKeys{r, r.client(names...), "/registry/"}, leader.agentFlag()
	revision := func() string {
		now, err := k.client.Get(t.Context(), "k")
		must(t, err)
		return fmt.Sprint(now.Header.Revision)
	}
	for _, namespace := range []string{"blog", "shop"} {
		k.put("namespaces/"+namespace, "Namespace", "")
		k.put("configmaps/"+namespace+"/web", "ConfigMap", `,"labels":{"is":"old"}`)
		k.put("rolebindings/"+namespace+"/revoked", "RoleBinding", "")
	}
	k.put("persistentvolumeclaims/shop/data", "PersistentVolumeClaim", "")
	k.delete("rolebindings/blog/revoked")
	at := revision()
	k.put("persistentvolumeclaims/shop/data", "PersistentVolumeClaim", fmt.Sprintf(`,"deletionTimestamp":%q`, time.Now().UTC().Format(time.RFC3339)))
	k.delete("configmaps/blog/web", "configmaps/shop/web")
	all := []string{"undelete", agent, "--all", "--at", at, "--until", revision(), "--yes"}
	k.delete("rolebindings/shop/revoked")
	r.put(k.client, "/registry/configmaps/shop/web", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"uid":"new"}}`)

	if preview := r.does(append(all, "--dry-run")...); !strings.Contains(preview, "would end with this error") {
		t.Errorf("the preview:\n%s", preview)
	}
	if _, errOut, code := r.quorate(all...); code != 1 || !strings.Contains(errOut, "--replace") {
		t.Errorf("exit code %d, want 1 and the way on: %s", code, errOut)
	}
	r.does(append(all, "--replace")...)
	if got := fmt.Sprint(k.all()); strings.Count(got, `"old"`) != 2 || strings.Contains(got, "revoked") || strings.Contains(got, "deletionTimestamp") {
		t.Errorf("etcd has %s", got)
	}
	if listing := r.does("undelete", agent); !strings.Contains(listing, "data -n shop  cancelled") {
		t.Errorf("the listing:\n%s", listing)
	}
	r.does("rewind", agent, "--prefix", "/registry/", "--at", at, "--yes")
	if got := k.all(); len(got) != 6 { // each with a revision of its own
		t.Errorf("after a rewind, etcd has %v", got)
	}
}

// TestRewindObjects follows the manual's steps, and the undo that they print.
func TestRewindObjects(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	_, names := r.backedUp(1)
	leader, _ := r.led(names...)
	k, agent := kubeKeys{r, r.client(names...), "/registry/"}, leader.agentFlag()
	k.put("namespaces/shop", "Namespace", "")
	for _, version := range []string{"good", "bad"} {
		for _, name := range []string{"web", "web-admin"} {
			k.put("configmaps/shop/"+name, "ConfigMap", fmt.Sprintf(`,"labels":{"is":%q},"managedFields":[{"manager":"%[1]s-tool"}]`, version))
		}
	}
	edited := k.all()
	listing := r.does("rewind", agent, "cm/web", "-n", "shop")
	good := regexp.MustCompile(`(history=\S+) +good-tool +configmap/web -n shop\n.* bad-tool `).FindStringSubmatch(listing)
	if good == nil {
		t.Fatalf("the listing:\n%s", listing)
	}
	for text, args := range map[string][]string{
		"need the names of objects": {"-n", "shop", "--at", good[1], "--yes"},
		"missing flags: --at":       {"cm/web", "-n", "shop", "--yes"},
		"either the names":          {"cm/web", "--prefix", "/registry/", "--at", good[1], "--yes"},
		"check its name and its -n": {"cm/web", "--at", good[1], "--yes"},
		"not confirmed":             {"cm/web", "-n", "shop", "--at", good[1]},
		"2020-01-01":                {"cm/web", "-n", "shop", "--at", "2020-01-01T00:00:00Z", "--yes"},
	} {
		if _, errOut, code := r.quorate(append([]string{"rewind", agent}, args...)...); code == 0 || !strings.Contains(errOut, text) {
			t.Errorf("%q: exit code %d, want %q in: %s", args, code, text, errOut)
		}
	}
	k.want("after the refusals", edited)

	out := r.does("rewind", agent, "cm/web", "-n", "shop", "--at", good[1], "--yes")
	if got := k.all(); !strings.Contains(out, "-    is: bad\n+    is: good\n") || strings.Contains(got["configmaps/shop/web"], "bad") || strings.Contains(got["configmaps/shop/web-admin"], "good") {
		t.Errorf("etcd has %v after:\n%s", got, out)
	}
	_, undo, _ := strings.Cut(out, "To undo: quorate ")
	r.does(append(strings.Fields(undo), "--yes")...)
	if got := fmt.Sprint(k.all()); strings.Contains(got, "good") {
		t.Errorf("after the undo, etcd has %s", got)
	}

	whole := r.putStored(k.client, "k", "v")
	k.put("namespaces/shop", "Namespace", `,"deletionTimestamp":"2100-01-01T00:00:00Z"`)
	k.put("minions/late", "Node", "")
	preview := r.does("rewind", agent, "--dry-run", "--at", fmt.Sprint(whole+1))
	must(t, containsAll(preview, []string{fmt.Sprintf("--at history=1/0@%d, just before the deletion of namespace/shop", whole), "joined later: late."}))
}
