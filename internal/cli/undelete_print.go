package cli

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/quorate/quorate/internal/config/human"
	"github.com/quorate/quorate/internal/kubedata"
)

func printDeletions(out io.Writer, p kubedata.Preview) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if len(p.Deletions) > 0 {
		fmt.Fprintln(table, "DELETED\tAT\tOBJECT")
	}
	for _, d := range p.Deletions {
		what := d.Ref.String()
		if d.Took > 0 {
			what += "  with " + counted(d.Took, "object")
		}
		if d.UnderWay {
			what += "  (still under way)"
		} else if d.Exists {
			what += "  (exists again)"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", d.Began.Time.UTC().Format(time.RFC3339), d.At, what)
	}
	_ = table.Flush()
	fmt.Fprintf(out, "%s below %s since %s. For earlier ones, use --at TIME.\n", counted(len(p.Deletions), "deletion"), human.Escaped(p.Prefix), p.From.Time.UTC().Format(time.RFC3339))
}

func printUndeletePreview(out io.Writer, p kubedata.Preview) {
	for _, d := range p.Deletions {
		fmt.Fprintf(out, "%s was deleted at %s. Its objects are read from --at %s.\n", d.Ref, d.Began.Time.UTC().Format(time.RFC3339), d.At)
	}
	byAction, madeAgain, granting := map[kubedata.Action][]kubedata.Object{}, map[string]int{}, 0
	for _, o := range p.Objects {
		if o.Grants != "" {
			granting++
		}
		if o.Action == kubedata.LeftOut && o.Note == "" {
			madeAgain[o.Kind]++
		} else {
			byAction[o.Action] = append(byAction[o.Action], o)
		}
	}
	printObjects(out, "To be created", byAction[kubedata.Create])
	printObjects(out, "Left alone, because they exist", byAction[kubedata.Exists])
	printObjects(out, "Left out", byAction[kubedata.LeftOut])
	printObjects(out, "CANNOT COME BACK", byAction[kubedata.Blocked])
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(madeAgain)) {
		kinds = append(kinds, fmt.Sprintf("%s (%d)", human.Escaped(kind), madeAgain[kind]))
	}
	if len(kinds) > 0 {
		fmt.Fprintf(out, "Left out, because controllers make them again: %s\n", strings.Join(kinds, ", "))
	}
	if len(p.Reserves) > 0 {
		fmt.Fprintf(out, "To be marked as taken in the API server's records: %s\n", strings.Join(p.Reserves, ", "))
	}
	if granting > 0 {
		fmt.Fprintf(out, "Rights come back with %s.\n", counted(granting, "object"))
	}
}

func printObjects(out io.Writer, heading string, all []kubedata.Object) {
	if len(all) > 0 {
		fmt.Fprintf(out, "%s: %s\n", heading, counted(len(all), "object"))
	}
	for _, o := range all {
		line := "    " + o.Ref.String()
		if o.Grants != "" {
			line += "  GRANTS RIGHTS: " + human.Escaped(o.Grants)
		}
		if o.Note != "" {
			line += "  NOTE: " + o.Note
		}
		fmt.Fprintln(out, line)
	}
}
