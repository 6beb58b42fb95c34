package putback

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/cluster"
)

// quotaMargin is what a bulk write leaves free: etcd refuses a request that would take the
// database file past the quota, whatever is free inside the file.
const quotaMargin = 2 << 20

// NoSpace says why the databases of these members cannot take the writes, or returns "".
func (p Preview) NoSpace(members []cluster.Report) string {
	if p.Total() == p.Deleted {
		return "" // etcd accepts deletes at any size
	}
	const advice = "compact and defragment, or raise --quota-backend-bytes"
	for _, m := range members {
		e := m.Etcd
		if slices.ContainsFunc(e.Alarms, func(a cluster.Alarm) bool { return a.Kind == cluster.NoSpace }) {
			return "etcd has raised a NOSPACE alarm and takes no puts; " + advice
		}
		if e.Quota > 0 && max(e.DBSize, e.DBInUse+p.Growth)+quotaMargin > e.Quota {
			size := func(n int64) string { return humanize.IBytes(uint64(n)) }
			return fmt.Sprintf("the keys need about %s and a margin of %s, but the database of %s has %s, with %s in use, and a quota of %s; %s",
				size(p.Growth), size(quotaMargin), m.Name, size(e.DBSize), size(e.DBInUse), size(e.Quota), advice)
		}
	}
	return ""
}
