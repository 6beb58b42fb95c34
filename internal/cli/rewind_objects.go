package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/kubedata"
	"github.com/quorate/quorate/internal/sys/human"
	"github.com/quorate/quorate/internal/sys/input"
)

// runObjects undoes the edits of Kubernetes objects, or lists their versions.
func (c *rewindCmd) runObjects(ctx context.Context, k *kong.Context, to streams) (err error) {
	q := kubedata.Query{Rewind: true, At: string(c.At), Prefix: c.EtcdPrefix, AllowOldKey: c.AllowOldKey}
	q.Targets, err = c.Objects.with(k, c.Namespace).targets()
	if err = cmp.Or(err, q.Check()); err != nil {
		return input.Bad(err)
	}
	a, err := servingAgent(ctx, c.Target)
	if err != nil {
		return err
	}
	var r undeleted
	r.Preview, err = withProgress(to.err, "reading the objects' earlier versions", func() (control.UndeletePreview, error) {
		return a.PreviewUndelete(ctx, control.UndeleteQuery{Query: q, DryRun: c.DryRun})
	})
	if err != nil {
		return err
	}
	printWarnings(to.err, r.Preview.Warnings)
	output := report{c.Output}
	text := output.text(to)
	if q.At == "" {
		printVersions(text, r.Preview.Versions)
		return output.result(to, r)
	}
	fmt.Fprintf(text, "target  %s\n%s", pointText(r.Preview.From), strings.Join(r.Preview.Diffs, ""))
	printUndeletePreview(text, r.Preview.Preview)
	return objectWrite{output, c.DryRun, c.Yes, c.sameCluster}.run(ctx, a, r, to)
}

func printVersions(out io.Writer, all []kubedata.ObjectVersion) {
	if len(all) == 0 {
		return
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "WRITTEN\tAT\tMANAGER\tOBJECT")
	for _, v := range all {
		written := "earlier"
		if !v.Time.IsZero() {
			written = v.Time.UTC().Format(time.RFC3339)
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", written, v.At, human.Escaped(cmp.Or(v.Manager, "-")), v.Ref)
	}
	_ = table.Flush()
	fmt.Fprintln(out, "An object's last line is its present version. To go back to another, add --at with the point in its AT column.")
}
