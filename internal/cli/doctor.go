package cli

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/quorate/quorate/internal/app"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/sys/input"
)

// doctorCmd measures this machine with the settings of `quorate run`, before an
// agent runs here or beside it.
type doctorCmd struct {
	config.Config
	User string `placeholder:"USER" help:"As root: run the checks as this user, or UID:GID. Default: the user that runs this node's etcd, else the owner of --data-dir, else quorate for the installed service."`
	JSON bool   `name:"json" help:"Same as -o json."`
	report
}

func (*doctorCmd) needs() need { return needSettings }

// Run prints a line for each check: exit code 0 when all is fit, else 1.
func (c *doctorCmd) Run(ctx context.Context, to streams) error {
	who, err := app.BecomeService(c.User, c.Filled(ctx), isSystemFile(c.File))
	if err != nil {
		return input.Bad(err)
	}
	facts := app.Measure(ctx, version, c.Config)
	facts.Node.User = who
	all := doctor.Judge(facts)
	if err := printChecks(to.out, all, c.JSON || c.Output == "json"); err != nil {
		return err
	}
	if !doctor.Fit(all) {
		return exitWith(1)
	}
	return nil
}

func printChecks(out io.Writer, all []doctor.Check, asJSON bool) error {
	if asJSON {
		return writeJSON(out, struct {
			Fit        bool           `json:"fit"`
			Checks     []doctor.Check `json:"checks"`
			FirstCause *doctor.Check  `json:"first_cause,omitempty"`
		}{doctor.Fit(all), all, doctor.FirstCause(all)})
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "CHECK\tVERDICT\tMEASURED\t")
	for _, c := range all {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", c.Name, c.Verdict, c.Measured, c.Say)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	verdict := doctor.Go
	if c := doctor.FirstCause(all); c != nil {
		verdict = doctor.NoGo
		fmt.Fprintf(out, "first cause: %s: %s\n", c.Name, c.Say)
	}
	_, err := fmt.Fprintf(out, "%s\n", verdict)
	return err
}
