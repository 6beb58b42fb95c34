package doctor

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/deploy/hosts"
)

func peer(p Peer) []Check {
	reach := Check{"reach " + p.Name, Go, fmt.Sprintf("%s round trip", round(p.Took)), ""}
	switch {
	case p.Err != nil && p.LargeErr == nil:
		return []Check{{"reach " + p.Name, Warn, "no agent answers", p.Err.Error()}}
	case p.Err != nil:
		reach.Measured = "its agent answers a small request"
	}
	path := Check{"path to " + p.Name, Go, fmt.Sprintf("MTU %d, received a %s response", p.MTU, bytes(int64(p.Large))), ""}
	if p.MTU == 0 {
		path.Measured = fmt.Sprintf("received a %s response", bytes(int64(p.Large)))
	}
	switch {
	case p.LargeErr != nil:
		path.Verdict, path.Measured, path.Say = NoGo, "small packets arrive, large ones do not", "the path MTU is smaller than this machine's MTU: "+p.LargeErr.Error()
	case p.MTU != 0 && p.MTU < leastMTU:
		path.Verdict, path.Say = Warn, fmt.Sprintf("the MTU is below %d", leastMTU)
	}
	out := []Check{reach, path}
	if p.Rejects != nil {
		out = append(out, Check{"peer TLS to " + p.Name, NoGo, "its etcd rejects this node", p.Rejects.Error()})
	}
	if len(p.Shut) > 0 {
		out = append(out, Check{"etcd of " + p.Name, NoGo, fmt.Sprintf("etcd is running, but port %s is unreachable from here", strings.Trim(fmt.Sprint(p.Shut), "[]")), "check the firewall"})
	}
	return out
}

// versions holds what this node would run against what runs elsewhere.
func versions(f Facts) Check {
	all := []string{f.Etcd}
	parts := []string{"here " + cmp.Or(f.Etcd, "unknown")}
	for _, p := range f.Peers {
		if p.Etcd != "" {
			all = append(all, p.Etcd)
			parts = append(parts, p.Name+" "+p.Etcd)
		}
	}
	c := Check{"etcd versions", Go, strings.Join(parts, ", "), ""}
	switch apart := minorsApart(all); {
	case f.Etcd == "":
		c.Verdict, c.Say = NoGo, "the configured etcd does not report its version"
	case f.Bar != "":
		c.Verdict, c.Say = NoGo, f.Bar
	case apart > 1:
		c.Verdict, c.Say = NoGo, "more than one minor version apart: this node cannot join"
	case apart == 1:
		c.Verdict, c.Say = Warn, "two minor versions: finish the upgrade"
	}
	return c
}

// minorsApart is the distance between the oldest and the newest minor version. Unknown versions do not count.
func minorsApart(versions []string) int {
	least, most := math.MaxInt, 0
	for _, text := range versions {
		if v, err := cluster.ParseVersion(text); err == nil {
			n := v.Major*1000 + v.Minor
			least, most = min(least, n), max(most, n)
		}
	}
	return max(most-least, 0)
}

// clocks judges the offset that is largest, less what the way there leaves open; with
// nobody there it is the kernel's word that counts.
func clocks(f Facts) Check {
	c := Check{"clock", Go, "no peer to compare with", ""}
	worst, who := time.Duration(0), ""
	for _, p := range f.Peers {
		if off := (p.Ahead.Abs() - p.Took/2); p.Err == nil && (who == "" || off > worst) {
			worst, who = off, p.Name
			c.Measured = fmt.Sprintf("%s %s", who, ahead(p.Ahead))
		}
	}
	switch {
	case worst >= hosts.ClockLimit:
		c.Verdict, c.Say = NoGo, "leases, backups and certificates depend on the clock: run NTP"
	case worst >= hosts.ClockWarning:
		c.Verdict, c.Say = Warn, "run NTP"
	case who == "" && f.Unkept:
		c.Verdict, c.Measured, c.Say = Warn, "no peer to compare with, and the clock is not synchronized", "run NTP"
	}
	if f.Store == nil || !f.Store.ClockKnown {
		return c
	}
	c.Measured += "; the store " + ahead(f.Store.Ahead.Truncate(time.Second))
	if f.Store.Ahead.Abs() >= storeClock {
		c.Verdict, c.Say = NoGo, "object stores reject signed requests when the clock is minutes off: run NTP"
	}
	return c
}

func ahead(d time.Duration) string {
	if d < 0 {
		return round(-d).String() + " behind"
	}
	return round(d).String() + " ahead"
}
