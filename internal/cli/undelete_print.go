package cli

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/quorate/quorate/internal/kubedata"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/slice"
)

// printDeletions prints lines that objectWords takes back, so they hold nothing that a shell would read.
func (c *undeleteCmd) printDeletions(out io.Writer, p kubedata.Preview) {
	table, shown, folded := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0), 0, 0
	for _, d := range p.Deletions {
		switch {
		case d.PartOf != nil:
		case d.Routine != "" && !c.Routine:
			folded++
		default:
			if shown++; shown == 1 {
				fmt.Fprintln(table, "DELETED\tAT\tOBJECT")
			}
			fmt.Fprintf(table, "%s\t%s\t%s\n", d.Began.Time.UTC().Format(time.RFC3339), d.At, strings.TrimSpace(d.Ref.String()+"  "+remarksOn(d)))
		}
	}
	_ = table.Flush()
	fmt.Fprintf(out, "%s below %s since %s. For earlier ones, use --at TIME.\n", counted(shown, "deletion"), human.Escaped(p.Prefix), p.From.Time.UTC().Format(time.RFC3339))
	if folded > 0 {
		fmt.Fprintf(out, "Not shown: %s of finished Jobs and Pods, hooks or Helm's old history. To list them, add --routine.\n", counted(folded, "routine deletion"))
	}
}

func remarksOn(d kubedata.Deletion) string {
	var remarks []string
	if d.Took > 0 {
		remarks = append(remarks, "with "+counted(d.Took, "object"))
	}
	switch {
	case d.Cancelled:
		remarks = append(remarks, "cancelled")
	case d.UnderWay:
		remarks = append(remarks, "still under way")
	case d.Exists:
		remarks = append(remarks, "exists again")
	}
	if d.Routine != "" {
		remarks = append(remarks, "routine")
	}
	return strings.Join(remarks, ", ")
}

func printUndeletePreview(out io.Writer, p kubedata.Preview) {
	printed := map[kubedata.Ref]bool{}
	for _, d := range p.Deletions {
		if d.PartOf != nil && printed[*d.PartOf] {
			continue
		}
		printed[d.Ref] = true
		happened := "was deleted at"
		if d.UnderWay {
			happened = "has been terminating since"
		}
		fmt.Fprintf(out, "%s %s %s. Its objects are read from --at %s.\n", d.Ref, happened, d.Began.Time.UTC().Format(time.RFC3339), d.At)
	}
	byAction, madeAgain, granting := map[kubedata.Action][]kubedata.Object{}, map[string]int{}, 0
	for _, o := range p.Objects {
		if o.Grants != "" {
			granting++
		}
		ownerMakesIt := o.Action == kubedata.Blocked && !o.Missing
		if ownerMakesIt || o.Action == kubedata.LeftOut && o.Note == "" {
			madeAgain[o.Kind]++
		} else {
			byAction[o.Action] = append(byAction[o.Action], o)
		}
	}
	printObjects(out, "To be changed, to cancel their deletion", byAction[kubedata.Cancel])
	printObjects(out, "To get their namespace as a second owner, until the garbage collector has passed them", byAction[kubedata.Protect])
	printObjects(out, "To be created", byAction[kubedata.Create])
	printObjects(out, "To get their old owners again", byAction[kubedata.Adopt])
	printObjects(out, "To be OVERWRITTEN with their old content", byAction[kubedata.Replace])
	printObjects(out, "To be written again unchanged, because watchers may have missed them", byAction[kubedata.Rewrite])
	printObjects(out, "To be written again unchanged, so that they start new Pods", byAction[kubedata.Wake])
	printObjects(out, "Left alone, because they exist", byAction[kubedata.Exists])
	printObjects(out, "Left out", byAction[kubedata.LeftOut])
	printObjects(out, "CANNOT COME BACK", byAction[kubedata.Blocked])
	kinds := slice.Map(slices.Sorted(maps.Keys(madeAgain)), func(kind string) string { return fmt.Sprintf("%s (%d)", human.Escaped(kind), madeAgain[kind]) })
	if len(kinds) > 0 {
		fmt.Fprintf(out, "Left out, because controllers make them again: %s\n", strings.Join(kinds, ", "))
	}
	if len(p.Reserves) > 0 {
		fmt.Fprintf(out, "To be marked as taken in the API server's records: %s\n", strings.Join(p.Reserves, ", "))
	}
	if granting > 0 {
		fmt.Fprintf(out, "Rights come back with %s.\n", counted(granting, "object"))
	}
	if len(byAction[kubedata.Replace]) > 0 {
		fmt.Fprintf(out, "The overwritten content stays in the backups: `quorate data get KEY --at %s` prints it.\n", p.To.At())
	}
	if p.UnderWay && p.Refused == "" {
		fmt.Fprintln(out, "The deletion goes on until you confirm. Objects that it takes meanwhile come back too.")
		fmt.Fprintln(out, "Cancelling cannot reverse cleanup that a finalizer has already done, such as deleting a disk or a load balancer.")
		if len(p.AtRisk) > 0 {
			fmt.Fprintf(out, "DATA AT RISK: the deletion may destroy %s, whose data cannot come back. Confirm now, or first run:\n    %s\n", counted(len(p.AtRisk), "volume"), kubedata.RetainCommand(p.AtRisk...))
		}
	}
}

func printUndeleteResult(out io.Writer, p kubedata.Preview, r kubedata.Result) {
	if r.Cancelled > 0 {
		fmt.Fprintf(out, "Cancelled the deletion of %s.\n", counted(r.Cancelled, "object"))
	}
	if r.Created > 0 {
		fmt.Fprintf(out, "Brought back %s.\n", counted(r.Created, "object"))
	}
	if r.Replaced > 0 {
		advice := ""
		if slices.ContainsFunc(p.Objects, func(o kubedata.Object) bool {
			return o.Action == kubedata.Replace && (o.Kind == "Secret" || o.Kind == "ConfigMap")
		}) {
			advice = " Restart the pods that have read the newer content."
		}
		fmt.Fprintf(out, "Put the old content into %s.%s\n", counted(r.Replaced, "object"), advice)
	}
	if r.Adopted > 0 {
		fmt.Fprintf(out, "Gave the old owners back to %s.\n", counted(r.Adopted, "object"))
	}
	if r.Rewritten > 0 {
		fmt.Fprintf(out, "Wrote %s again.\n", counted(r.Rewritten, "object"))
	}
	notes := len(slice.Where(p.Objects, func(o kubedata.Object) bool { return o.Note != "" && (o.Action != kubedata.Blocked || o.Missing) }))
	if notes > 0 {
		fmt.Fprintf(out, "See the NOTE on %s above.\n", counted(notes, "object"))
	}
}

func printObjects(out io.Writer, heading string, all []kubedata.Object) {
	if len(all) > 0 {
		fmt.Fprintf(out, "%s: %s\n", heading, counted(len(all), "object"))
	}
	const mostUntouched = 20
	folded := 0
	for i, o := range all {
		if i >= mostUntouched && o.Action == kubedata.Exists && o.Note == "" {
			folded++
			continue
		}
		line := "    " + o.Ref.String()
		if o.Grants != "" {
			line += "  GRANTS RIGHTS: " + human.Escaped(o.Grants)
		}
		if o.Note != "" {
			line += "  NOTE: " + o.Note
		}
		fmt.Fprintln(out, line)
	}
	if folded > 0 {
		fmt.Fprintf(out, "    and %d more\n", folded)
	}
}
