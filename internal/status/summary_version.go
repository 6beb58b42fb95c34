package status

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// etcdChange returns Status.EtcdChanged.
func etcdChange(reports []cluster.Report, epoch cluster.Epoch) string {
	for _, r := range reports {
		if r.Charter == nil || r.Charter.Epoch != epoch {
			continue
		}
		from, to, changed := r.Charter.EtcdChange()
		runs := func(r cluster.Report) bool {
			v, _ := cluster.ParseVersion(r.Etcd.Version)
			return v.SameMinor(to)
		}
		if !changed || !slices.ContainsFunc(reports, runs) {
			continue
		}
		cause := "recovery"
		if epoch == 1 {
			cause = "import"
		}
		return fmt.Sprintf("the %s that began epoch %d changed etcd from %s to %s, because too few nodes had %[3]s; see `quorate manual rolling-restarts#upgrade-etcd`",
			cause, epoch, from.MinorString(), to.MinorString())
	}
	return ""
}
