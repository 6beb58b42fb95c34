package putback

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/cluster"
)

// quotaMargin is what a bulk write leaves free: etcd refuses a request that would take the
// database file past the quota, whatever is free inside the file.
const quotaMargin = 2 << 20

// NoSpace says why the databases of these members cannot take the writes, or returns "".
func (p Preview) NoSpace(members []cluster.Report) string {
	if p.Created+p.Overwritten == 0 {
		return "" // etcd accepts deletes at any size
	}
	const advice = "compact and defragment, or raise --quota-backend-bytes"
	for _, m := range members {
		e := m.Etcd
		if slices.ContainsFunc(e.Alarms, func(a cluster.Alarm) bool { return a.Kind == cluster.NoSpace }) {
			return "etcd has raised a NOSPACE alarm and takes no puts; " + advice
		}
		if e.Quota > 0 && max(e.DBSize, e.DBInUse+p.Growth)+quotaMargin > e.Quota {
			return fmt.Sprintf("the keys need about %d MiB, but the database of %s has %d MiB, with %d MiB in use, and a quota of %d MiB; %s",
				p.Growth>>20+1, m.Name, e.DBSize>>20, e.DBInUse>>20, e.Quota>>20, advice)
		}
	}
	return ""
}
