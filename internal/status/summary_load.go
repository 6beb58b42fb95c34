package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/sys/slice"
	"github.com/quorate/quorate/internal/top"
)

// heavyBytes is the least traffic in top.Window for which a client is named.
const heavyBytes = 256 << 10

// slowRequests names the members on which requests are slow, and their heaviest client if it is heavy; "" if there are none.
// An impaired voter may slow down the others' requests, so then only its own clients can be the cause.
func (s Status) slowRequests(name string, reports []cluster.Report) string {
	impaired := slice.Map(slice.Where(s.Nodes, Node.isHampered), func(n Node) string { return n.Name })
	if len(impaired) > 0 {
		reports = slice.Where(reports, func(r cluster.Report) bool { return slices.Contains(impaired, r.Name) })
	}
	var members []string
	var sum cluster.SlowRequests
	var heaviest cluster.ClientBytes
	bytes := map[string]int64{}
	for _, r := range reports {
		s := r.SlowRequests
		if s == nil || r.Cluster != name || r.Stall != "" || !r.Etcd.Running {
			continue
		}
		members, sum.Slow, sum.Requests, sum.Bytes = append(members, r.Name), sum.Slow+s.Slow, sum.Requests+s.Requests, sum.Bytes+s.Bytes
		for _, c := range s.Heaviest {
			if bytes[c.Client] += c.Bytes; bytes[c.Client] > heaviest.Bytes {
				heaviest = cluster.ClientBytes{Client: c.Client, Bytes: bytes[c.Client]}
			}
		}
	}
	if members == nil {
		return ""
	}
	slices.Sort(members)
	text := fmt.Sprintf("requests are slow on %s: %d of %d took over %s in the last %s; ", strings.Join(members, ", "), sum.Slow, sum.Requests, top.Slow, top.Window)
	if heaviest.Bytes < heavyBytes {
		return text + "no client there is heavy, so check the voters' disks and CPU with `quorate doctor`"
	}
	return text + fmt.Sprintf("the heaviest client there is %s, with %s of %s; see `quorate top`",
		heaviest.Client, humanize.IBytes(uint64(heaviest.Bytes)), humanize.IBytes(uint64(max(sum.Bytes, heaviest.Bytes))))
}
