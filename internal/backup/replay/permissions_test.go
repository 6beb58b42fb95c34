//go:build integration

package replay

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestFollowOlderPermissions: a Follower carries out the transactions that the log's own etcd
// version allowed, and no others.
func TestFollowOlderPermissions(t *testing.T) {
	for version, keys := range map[string]int{etcdbin.OldV35: 5, etcdbin.V35: 2, etcdbin.V36: 2} {
		t.Run(version, func(t *testing.T) {
			must := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			ctx, l, n := t.Context(), newLoad(version), newNode(t, "1", filepath.Join(t.TempDir(), "source"))
			l.db, n.etcd = filepath.Join(t.TempDir(), "base"), []string{etcdbin.Etcd(t, version)}
			c := n.start(t)
			lease, err := c.Grant(ctx, 3600)
			must(lease, err)
			must(c.Put(ctx, "private", "", clientv3.WithLease(lease.ID)))
			save(t, c, l.db)
			for _, name := range []string{"root", "writer"} {
				must(c.UserAdd(ctx, name, "secret"))
				must(c.RoleAdd(ctx, name))
				must(c.UserGrantRole(ctx, name, name))
			}
			must(c.RoleGrantPermission(ctx, "writer", "w/", "w0", clientv3.PermissionType(clientv3.PermWrite)))
			must(c.AuthEnable(ctx))
			writer := n.connect(t, "writer", "secret")
			for _, op := range []clientv3.Op{
				clientv3.OpPut("w/allowed", ""), clientv3.OpPut("denied", ""),
				clientv3.OpPut("w/previous", "", clientv3.WithPrevKV()), clientv3.OpPut("w/leased", "", clientv3.WithLease(lease.ID)),
				clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("nested", "")}, nil),
			} {
				writer.Txn(ctx).Then(op).Commit() // the source decides
			}
			live, err := n.connect(t, "root", "secret").Get(ctx, "", clientv3.WithPrefix())
			must(live, err)
			n.end(9)

			l.entries = readLog(t, n.dir)
			arc := emptyArchive(t)
			arc.base = arc.snapshot(t, l, 0, 0)
			arc.ship(t, l)
			plans, err := Survey(ctx, arc.src, Cut{})
			must(plans, err)
			f, err := Load(ctx, arc.src, plans[0], t.TempDir(), func(string, int64, int64) {}, nil)
			must(f, err)
			defer f.Close()
			must(f.Reach(ctx, plans[0]))
			var got, want []string
			for kv := range f.Keys(keytable.Range{}) {
				got = append(got, fmt.Sprint(string(kv.Key), "@", kv.ModRevision))
			}
			for _, kv := range live.Kvs {
				want = append(want, fmt.Sprint(string(kv.Key), "@", kv.ModRevision))
			}
			if !slices.Equal(got, want) || len(want) != keys {
				t.Errorf("followed to %v; the source has %v, and should have %d keys", got, want, keys)
			}
		})
	}
}
