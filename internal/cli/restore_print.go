package cli

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os/user"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/quorate/quorate/internal/backup/hostfiles"
	"github.com/quorate/quorate/internal/backup/restore"
	"github.com/quorate/quorate/internal/etcd/locate"
)

// This file has the text of a restore in place.

func printReplacement(out io.Writer, r restore.Replacement, now time.Time) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	asOf := r.Plan.Reaches()
	when := fmt.Sprintf(", as of %s (%s ago)", asOf.UTC().Format(time.RFC3339), now.Sub(asOf).Round(time.Second))
	if r.Plan.Cut.Revision > 0 || r.Plan.Cut.Index > 0 { // only the replay finds its time
		when = ""
	}
	fmt.Fprintf(w, "restore\t%s%s\n", cmp.Or(r.From, restore.FixedPoint(r.Plan)), when)
	switch last := r.LastGood; {
	case last == nil:
	case last.At.IsZero():
		fmt.Fprintln(w, "\tthe last state before etcd lost its data")
	default:
		fmt.Fprintf(w, "\tthe last state before etcd lost its data, with %s\n", counted(last.Keys, "key"))
	}
	fmt.Fprintf(w, "member\t%s at %s\n", r.Self.Name, strings.Join(r.Self.PeerURLs, ", "))
	if len(r.Members) > 1 {
		fmt.Fprintf(w, "cluster\t%s\n", r.InitialCluster())
	}
	fmt.Fprintf(w, "data\t%s, owned by %s\n", r.DataDir, ownerName(r.Owner))
	if r.WALDir != "" {
		fmt.Fprintf(w, "WAL directory\t%s\n", r.WALDir)
	}
	if r.HoldsData() {
		fmt.Fprintf(w, "old data\tmoves to %s, and is not deleted\n", r.QuarantineDir())
	} else {
		fmt.Fprintln(w, "old data\tnone in that directory")
	}
	printFiles(w, r.Files)
	w.Flush()
}

// printFiles adds rows of two columns, with every path that a restore writes outside etcd's directories.
func printFiles(w io.Writer, p hostfiles.Plan) {
	heading := "put back"
	for _, f := range p.Missing {
		fmt.Fprintf(w, "%s\t%s %s\n", heading, f.Mode&(fs.ModeDir|fs.ModePerm), f.Path)
		heading = ""
	}
	heading = "keep"
	for _, path := range p.Differing {
		fmt.Fprintf(w, "%s\t%s, which differs from the saved one\n", heading, path)
		heading = ""
	}
}

// describeKubeadm says what must be done before `kubeadm init`.
func describeKubeadm(k hostfiles.Kubeadm, several bool) string {
	text := "Start the control plane, with kubeadm and the kubelet of " + k.Version
	if k.Version == "" {
		text = "The ClusterConfiguration is encrypted with a key that quorate cannot use, so append your own to " + hostfiles.KubeadmConfig + ".\nThen start the control plane"
	}
	if several {
		text += ", on every member at about the same time"
	}
	return text + ":\n"
}

func ownerName(o locate.Owner) string {
	if u, err := user.LookupId(strconv.Itoa(o.UID)); err == nil {
		return u.Username
	}
	return fmt.Sprintf("%d:%d", o.UID, o.GID)
}

func printWarnings(to io.Writer, all []string) {
	for _, text := range all {
		fmt.Fprintln(to, "WARNING:", text)
	}
}

func (d *inPlaceDialog) howToStop() string {
	var b strings.Builder
	where := ""
	if d.several {
		where = " on every member"
	}
	fmt.Fprintf(&b, "Stop it%s, wait until it has exited, and run the restore again:\n", where)
	printManagers(&b, d.commands.managers, func(m manager) []string { return m.Stop })
	fmt.Fprintln(&b, "After the restore, start it with:")
	printManagers(&b, d.commands.managers, func(m manager) []string { return m.Start })
	return b.String()
}

func printManagers(out io.Writer, all []manager, commands func(manager) []string) {
	for _, m := range all {
		if len(all) > 1 {
			fmt.Fprintf(out, "  with %s:\n", m.Name)
		}
		printCommands(out, commands(m)...)
	}
}

func printCommands(out io.Writer, all ...string) {
	for _, command := range all {
		fmt.Fprintf(out, "    %s\n", command)
	}
}

// printNextSteps follows a restore. from is its --from. note follows the other members' commands.
func printNextSteps(out io.Writer, r inPlaceReport, from, note string) {
	if r.Quarantine.DataDir != "" {
		fmt.Fprintf(out, "old data: %s\n", r.Quarantine.DataDir)
	}
	if r.Quarantine.WALDir != "" {
		fmt.Fprintf(out, "old WAL directory: %s\n", r.Quarantine.WALDir)
	}
	start := "\nStart etcd:\n"
	if len(r.Others) > 0 {
		start = "\nThen start etcd on every member:\n"
		fmt.Fprintln(out, "\nRestore each other member that is not restored to this state yet, with its etcd stopped.")
		for _, other := range r.Others {
			check := ""
			if other.GuessesDirs {
				check = " (first check that --to is its data directory)"
			}
			fmt.Fprintf(out, "  on %s:%s\n", other.Name, check)
			printCommands(out, other.Command)
		}
		if from != "" {
			fmt.Fprintf(out, "  COPY is a copy of %s, on that member. Make it with a tool that follows links, such as `scp -r`.\n", from)
		}
		if note != "" {
			fmt.Fprintln(out, " ", note)
		}
	}
	if r.Kubeadm != nil {
		start = "\n" + describeKubeadm(*r.Kubeadm, len(r.Others) > 0)
	}
	fmt.Fprint(out, start)
	printManagers(out, r.Managers, func(m manager) []string { return m.Start })
	if len(r.Undo) > 0 {
		back := "\nTo go back to the old data, stop etcd, and run:\n"
		if len(r.Others) > 0 {
			back = "\nTo go back to the old data, stop every member. Begin on the one whose old log has the highest term, and then index. " +
				fmt.Sprintf("Here it ends at term %d, index %d:\n", r.UndoEnd.Term, r.UndoEnd.Index)
		}
		fmt.Fprint(out, back)
		printCommands(out, r.Undo...)
	}
	if len(r.UndoInterrupted) > 0 {
		fmt.Fprintln(out, "An earlier restore was interrupted. To go back to the data from before that one, run this instead:")
		printCommands(out, r.UndoInterrupted...)
		if end := r.UndoInterruptedEnd; end.Index > 0 {
			fmt.Fprintf(out, "That log ends at term %d, index %d.\n", end.Term, end.Index)
		}
	}
}
