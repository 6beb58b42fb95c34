package status

import (
	"fmt"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/cluster"
)

func TestUnsupportedEtcd(t *testing.T) {
	const unsupported = "degraded etcd_unsupported etcd on b is too old for quorate: etcd 3.3.15 is not supported; quorate supports etcd 3.4 to 3.7"
	for version, want := range map[string]string{"3.3.15": unsupported, "3.4.0": "healthy  ", etcdversion.Version: "healthy  ", "": "healthy  "} {
		for _, backupOnly := range []bool{false, true} {
			reports, members := abc(at("b", func(r *cluster.Report) { r.Etcd.Version = version }))
			for i := range reports {
				reports[i].BackupOnly, reports[i].Backup = backupOnly, &cluster.Backup{Epoch: 2}
			}
			s := Summarize("c", 3, reports, members, moment)
			if got := fmt.Sprintf("%s %s %s", s.State, s.Code, s.Reason); got != want {
				t.Errorf("%q, --backup-only=%t: got %q, want %q", version, backupOnly, got, want)
			}
		}
	}
}

func TestBuiltInEtcdIsTheNewestSupported(t *testing.T) {
	if v, err := cluster.ParseVersion(etcdversion.Version); err != nil || !v.SameMinor(cluster.NewestEtcd) {
		t.Errorf("etcd %s is built in, but cluster.NewestEtcd is %s: %v", v, cluster.NewestEtcd, err)
	}
}
