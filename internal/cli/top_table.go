package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/quorate/quorate/internal/top"
)

// printTop prints up to rows entries in each table. Names come last, because they can be long.
// The view's names are escaped already.
func printTop(out io.Writer, v top.View, rows int) {
	if t := v.Total; hasLoad(v) {
		fmt.Fprintf(out, "cluster %s  last %s: %s, %s in, %s out, %s\n", v.Cluster, v.Window, counted(t.Requests, "request"),
			cmp.Or(strings.Trim(size(t.BytesIn), "-"), "0 B"), cmp.Or(strings.Trim(size(t.BytesOut), "-"), "0 B"), counted(t.Events, "watch event"))
	}
	for _, m := range v.Members {
		if m.Unavailable != "" {
			fmt.Fprintf(out, "unavailable for %s: %s\n", m.Name, m.Reason)
		}
	}
	if !hasLoad(v) {
		return
	}
	const loadColumns = "OPERATION\tREQUESTS\tIN\tOUT\tAVG TIME\tEVENTS\t"
	var clients, prefixes, slowest []string
	for _, c := range v.Clients[:min(rows, len(v.Clients))] {
		clients = append(clients, loadLines(c.Client.String(), c.Load, rows)...)
	}
	topTable(out, loadColumns+"CLIENT", clients)
	for _, p := range v.Prefixes[:min(rows, len(v.Prefixes))] {
		prefixes = append(prefixes, loadLines(cmp.Or(p.Prefix, "(other keys without a slash)"), p.Load, rows)...)
	}
	topTable(out, loadColumns+"PREFIX", prefixes)
	topTable(out, "WATCHES\tLEASES\tCLIENT", heldLines(v, rows))
	for _, r := range v.Slowest[:min(rows, len(v.Slowest))] {
		if r.Failed {
			r.Operation += " (failed)"
		}
		slowest = append(slowest, fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s\t%s", shortTime(r.Duration), max(0, v.At.Sub(r.At)).Round(time.Second),
			r.Member, r.Operation, size(r.BytesIn+r.BytesOut), r.Client, orDash(r.Key)))
	}
	topTable(out, "SLOWEST\tAGO\tMEMBER\tOPERATION\tBYTES\tCLIENT\tKEY", slowest)
	if v.KeysHidden {
		fmt.Fprintln(out, "\nKeys are hidden: they need a certificate with the operator role.")
	}
}

// loadLines has a line for each of the heaviest operations, and the name on the first.
func loadLines(name string, l top.Load, rows int) (lines []string) {
	for _, o := range l.Operations[:min((rows+1)/2, len(l.Operations))] {
		average := "-"
		if o.Requests > 0 && o.Time > 0 {
			average = shortTime(o.Time / time.Duration(o.Requests))
		}
		lines = append(lines, fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s\t%s", o.Name, countOrDash(o.Requests), size(o.BytesIn), size(o.BytesOut), average, countOrDash(o.Events), name))
		name = `  "`
	}
	return lines
}

// heldLines ranks clients by the larger of their watches and their leases.
func heldLines(v top.View, rows int) (lines []string) {
	most := func(c top.ClientLoad) int64 { return max(c.Watches, c.Leases) }
	holders := slices.DeleteFunc(slices.Clone(v.Clients), func(c top.ClientLoad) bool { return most(c) == 0 })
	slices.SortStableFunc(holders, func(a, b top.ClientLoad) int { return cmp.Compare(most(b), most(a)) })
	for _, c := range holders[:min(rows, len(holders))] {
		lines = append(lines, fmt.Sprintf("%s\t%s\t%s", countOrDash(c.Watches), countOrDash(c.Leases), c.Client))
	}
	if len(holders) > rows {
		lines = append(lines, fmt.Sprintf("%s\t%s\tall clients", countOrDash(v.Total.Watches), countOrDash(v.Total.Leases)))
	}
	return lines
}

func topTable(out io.Writer, columns string, lines []string) {
	if len(lines) == 0 {
		return
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "\n%s\n%s\n", columns, strings.Join(lines, "\n"))
	w.Flush()
}

func countOrDash(n int64) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

func shortTime(d time.Duration) string {
	switch {
	case d >= time.Second:
		return fmt.Sprintf("%.1fs", d.Seconds())
	case d >= 10*time.Millisecond:
		return fmt.Sprintf("%dms", d.Milliseconds())
	}
	return fmt.Sprintf("%.2fms", d.Seconds()*1000)
}
