package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/alecthomas/kong"
	"github.com/dustin/go-humanize"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/status"
	"github.com/quorate/quorate/internal/sys/clock"
	"github.com/quorate/quorate/internal/sys/input"
	"github.com/quorate/quorate/internal/sys/slice"
)

// statusCmd shows the cluster: its exit code is 0 healthy, 1 degraded, 2 no quorum.
type statusCmd struct {
	config.Target
	nodeFile
	Output string `short:"o" enum:"table,json" default:"table" help:"Output format: table or json."`
	Watch  bool   `short:"w" help:"Refresh every second until interrupted."`
	Web    bool   `help:"Serve the status page to your browser on this machine until interrupted. The browser needs no certificate."`
}

func (c *statusCmd) Run(ctx context.Context, k *kong.Context, out io.Writer) error {
	if c.Web {
		return c.serveWeb(ctx, out)
	}
	return c.show(ctx, out, func(s control.Status) paste { return pasteFor(k, c.nodeFile, s) })
}

func (c *statusCmd) show(ctx context.Context, out io.Writer, commands func(control.Status) paste) error {
	for {
		s, err := c.ask(ctx)
		switch wrong := (input.Error{}); {
		case errors.As(err, &wrong):
			return err
		case err != nil && !c.Watch:
			return noQuorum{err}
		}
		if c.Watch && c.Output == "table" {
			fmt.Fprint(out, "\x1b[H\x1b[2J")
		}
		switch {
		case err != nil && c.Output == "json":
			fmt.Fprintln(os.Stderr, err)
		case err != nil:
			fmt.Fprintln(out, err)
		case c.Output == "json":
			if err := writeJSON(out, s); err != nil {
				return err
			}
		default:
			printStatus(out, s, commands(s))
		}
		if !c.Watch {
			return exitWith(s.State.ExitCode())
		}
		if clock.Sleep(ctx, time.Second) != nil {
			return nil
		}
	}
}

func writeJSON(out io.Writer, v any) error {
	e := json.NewEncoder(out)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// printStatus prints the facts and then the findings. p completes every command in them.
func printStatus(out io.Writer, s control.Status, p paste) {
	findings := status.Explain(s)
	var facts strings.Builder
	printFacts(&facts, s, findings)
	fmt.Fprint(out, p.inText(facts.String()))
	printFindings(out, s, findings, p)
}

// printFacts prints everything but the findings, and repeats nothing that they say.
func printFacts(out io.Writer, s control.Status, findings status.Findings) {
	if h := status.BackupHeadline(s); h != nil {
		fmt.Fprintln(out, h)
	}
	fmt.Fprintf(out, "cluster %s  %s", s.Cluster, s.State)
	if s.Code != "" {
		fmt.Fprintf(out, " [%s]", s.Code)
	}
	if len(findings) > 0 {
		fmt.Fprintf(out, ": %s below the table", counted(len(findings), "finding"))
	}
	fmt.Fprintf(out, "\nepoch %d  voters %d/%d healthy", s.Epoch, s.Healthy, s.Voters)
	if s.Vouched > 0 {
		fmt.Fprintf(out, ", %d more whose agents are unresponsive", s.Vouched)
	}
	switch {
	case s.Unchecked > 0:
		fmt.Fprintf(out, ", %d not checked", s.Unchecked)
	case s.Tolerance > 0:
		fmt.Fprintf(out, "  can lose %d", s.Tolerance)
	case s.Tolerance == 0 && s.Voters > 0:
		fmt.Fprint(out, "  can lose none")
	}
	switch {
	case s.Backup != nil:
		fmt.Fprintf(out, "  last backup %s ago (revision %d, %s)", s.BackupAge.Round(time.Second), s.Backup.Revision, size(s.Backup.StoredSize))
	case s.BackupsUnread && s.Restorable != nil: // the ranges follow
	case s.BackupsUnread:
		fmt.Fprint(out, "  backups not read yet")
	default:
		fmt.Fprint(out, "  no backup")
	}
	if s.Log != nil {
		fmt.Fprintf(out, "  log stored up to revision %d or later (index %d, %s ago)", s.Log.Revision, s.Log.Index, s.At.Sub(s.Log.At).Round(time.Second))
		if !s.LogSince.IsZero() {
			fmt.Fprintf(out, "  log reaches back %s", s.LogReach())
		}
	}
	fmt.Fprintln(out)
	if !s.Restored.At.IsZero() {
		fmt.Fprintln(out, s.Restored)
	}
	printRanges(out, s)
	if s.BackupOnly {
		fmt.Fprintln(out, "backup only: someone else runs this cluster; `quorate journal` lists what quorate would have done")
	}
	if places := slices.Concat(canLose("zone", s.Zones), canLose("region", s.Regions)); len(places) > 0 {
		fmt.Fprintln(out, strings.Join(places, "  "))
	}
	if st := s.Stores; st != nil {
		fmt.Fprintf(out, "store %s  copy %s", st.Store, st.Copy)
		if st.CopyLag != nil {
			fmt.Fprintf(out, "  lag %s", st.CopyLag.Round(time.Second))
		}
		fmt.Fprintln(out)
	}
	notes := s.Warnings()
	if s.Conversion != nil {
		notes = append(notes, s.Conversion.Describe(s.At)...)
	}
	for _, note := range notes {
		fmt.Fprintln(out, note)
	}
	if b := s.Backup; b != nil && b.Epoch == s.Epoch && b.History > 0 && !s.BackupOnly {
		fmt.Fprintf(out, "history %d began at %s, when the cluster diverged from its backups; `quorate data diff --from history=%d/%d` compares it with the abandoned one\n",
			b.History, b.Fork.At.UTC().Format(time.RFC3339), b.Epoch, b.History-1)
	}
	if s.Lock != nil {
		fmt.Fprintf(out, "paused until %s by %s: %s\n", s.Lock.Expires.Format(time.RFC3339), s.Lock.Holder, s.Lock.Reason)
	}
	if r := s.Roll; r != nil {
		printRoll(out, *r)
	}
	untold := func(texts ...string) string { return strings.Join(findings.Untold(texts...), "; ") }
	printWhy(out, "requests to %s may fail during a leadership transfer: %s", s.Nodes, func(n control.Node) string { return n.Unheld })
	printWhy(out, "etcd flags carried over on %s: %s", s.Nodes, func(n control.Node) string { return strings.Join(n.AdoptedFlags, " ") })
	printWhy(out, "%s: %s", s.Nodes, func(n control.Node) string { return untold(n.Notices...) })
	printWhy(out, "etcd exited on %s: %s", s.Nodes, func(n control.Node) string { return untold(n.LastExit) })
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tHEALTH\tLAG\tDB\tETCD\tAGENT")
	for _, n := range s.Nodes {
		doing := turn(n) + status.Doing(n)
		if n.Error != "" {
			doing += " [" + n.Error + "]"
		}
		if heard := status.LastHeard(s, n); heard != "" {
			doing += "; " + heard
		}
		if n.Foreign && !strings.HasPrefix(string(n.Code), "backup_only") { // those decisions say so
			doing = "[etcd not started by quorate] " + doing
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", s.Label(n), n.Role, health(n), lag(s, n), size(n.DBSize), orDash(n.Etcd), doing)
	}
	w.Flush()
}

// lag is a dash unless both the member and the leader have told their Raft index.
func lag(s control.Status, n control.Node) string {
	if !s.KnowsLag(n) {
		return "-"
	}
	return fmt.Sprint(n.Lag)
}

// canLose says whether the cluster can lose any one zone or region, if that is known.
func canLose(kind string, s *status.Spread) []string {
	switch {
	case s == nil:
		return nil
	case s.CanLose:
		return []string{"can lose any " + kind}
	}
	return []string{"cannot lose " + kind + " " + strings.Join(s.Critical, " or ")}
}

// printWhy says what is the matter with nodes, once for all that have the same reason.
func printWhy(out io.Writer, format string, nodes []control.Node, of func(control.Node) string) {
	for why, alike := range slice.Groups(nodes, of) {
		if why != "" {
			names := slice.Map(alike, func(n control.Node) string { return n.Name })
			fmt.Fprintf(out, format+"\n", strings.Join(names, ", "), why)
		}
	}
}

func health(n control.Node) string {
	kind := n.Ailment
	ails := kind != ""
	if n.Health == "silent" { // the JSON value cannot change
		n.Health, ails = "unresponsive", ails && kind != "unheard" && kind != "uncertain" && kind != "down"
	}
	if ails && kind != n.Health && n.Stall == "" {
		n.Health += ", " + kind
	}
	if n.Damage != "" {
		n.Health += ", damaged"
	}
	if len(n.Alarms) > 0 {
		return n.Health + " " + strings.Join(n.Alarms, ",")
	}
	return n.Health
}

func orDash(s string) string { return cmp.Or(s, "-") }

// size is a number of bytes for people.
func size(n int64) string {
	if n <= 0 {
		return "-"
	}
	return humanize.IBytes(uint64(n))
}
