package etcd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
)

// putDatabase makes a member directory whose database has a key, or none. The database is open.
func putDatabase(t *testing.T, member string, withKey bool) *bolt.DB {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(member, "snap"), 0o700); err != nil {
		t.Fatal(err)
	}
	db, err := bolt.Open(filepath.Join(member, "snap", "db"), 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	if err := db.Update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucket([]byte("key"))
		if err != nil || !withKey {
			return err
		}
		return b.Put([]byte("k"), []byte("v"))
	}); err != nil {
		t.Fatal(err)
	}
	return db
}

func TestOtherData(t *testing.T) {
	for name, c := range map[string]struct {
		etcdDir, member string // below a root that also has quorate's directory q
		is              string
		found           bool
	}{
		"Bitnami's claim":                 {"q/etcd", "q/data/member", "", true},
		"Bitnami's claim without keys":    {"q/etcd", "q/data/member", "keyless", true},
		"etcd's own directory as a claim": {"q/etcd", "q/member", "", true},
		"etcd's default name":             {"q/etcd", "q/a.etcd/member", "", true},
		"a whole volume":                  {"q/etcd", "q/bitnami/etcd/data/member", "", true},
		"Debian's, inside":                {"etcd", "etcd/default/member", "", true},
		"Debian's, next door":             {"q/etcd", "etcd/default/member", "", true},
		"kubeadm's, next door":            {"q/etcd", "etcd/member", "", true},
		"kubeadm's, one level up":         {"x/y/default", "x/y/member", "", true},
		"the member directory is named":   {"etcd/member", "etcd/member", "", true},
		"an installed package's":          {"q/etcd", "etcd/default/member", "keyless", false},
		"a running neighbour's":           {"q/etcd", "etcd/member", "running", false},
		"another agent's":                 {"q/etcd", "etcd/member", "stamped", false},
		"an unrelated directory's":        {"q/etcd", "other/member", "", false},
		"the volume's snapshot":           {"q/etcd", "q/.snapshot/hourly.0/etcd/member", "", false},
		"its own":                         {"q/etcd", "q/etcd/member", "", false},
		"its own, next door":              {"etcd", "etcd/member", "", false},
		"its own, in one directory":       {"q", "q/member", "", false},
		"quarantined":                     {"q/etcd", "q/etcd/member", "quarantined", false},
		"quarantined on another volume":   {"etcd", "etcd/member", "quarantined", false},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			dir, etcdDir, member := filepath.Join(root, "q"), filepath.Join(root, c.etcdDir), filepath.Join(root, c.member)
			if db := putDatabase(t, member, c.is != "keyless"); c.is != "running" {
				db.Close()
			}
			var err error
			switch c.is {
			case "stamped":
				err = os.WriteFile(filepath.Join(filepath.Dir(member), StampFile), nil, 0o600)
			case "quarantined":
				_, err = SetAside(dir, etcdDir, "removed", time.Now())
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := OtherData(dir, etcdDir); (got == member) != c.found || !c.found && got != "" {
				t.Errorf("found %q", strings.TrimPrefix(got, root))
			}
		})
	}
}
