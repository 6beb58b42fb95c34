package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/kubedata"
	"github.com/quorate/quorate/internal/sys/input"
)

// undeleteCmd brings deleted Kubernetes objects back in the running cluster, or lists deletions.
type undeleteCmd struct {
	config.Target
	nodeFile
	Objects    []string `arg:"" optional:"" name:"object" placeholder:"KIND/NAME" help:"What to bring back, as kubectl takes it: KIND/NAME, or KIND and names."`
	Namespace  string   `short:"n" placeholder:"NAMESPACE" help:"The objects' namespace. Default: the namespace default, or in a listing all of them."`
	At         *point   `placeholder:"TIME|REVISION" help:"Undo the first deletion after this point, with the objects as they were then; or list the deletions since. Default: just before the latest deletion."`
	EtcdPrefix string   `placeholder:"PREFIX" help:"The API server's --etcd-prefix. Default: /registry, or else the only prefix with namespaces."`
	DryRun     bool     `help:"Show what would come back; change nothing."`
	Yes        bool     `short:"y" help:"Do not ask for confirmation."`
	report
}

func (*undeleteCmd) needs() need { return needAgent }

// undeleted is the JSON output. It has no result if nothing was to be written, or if the agent did not answer.
type undeleted struct {
	Preview control.UndeletePreview `json:"preview"`
	Result  *control.UndeleteAnswer `json:"result,omitempty"`
}

func (c *undeleteCmd) query() (control.UndeleteQuery, error) {
	q := control.UndeleteQuery{Query: kubedata.Query{Namespace: c.Namespace, Prefix: c.EtcdPrefix}, DryRun: c.DryRun}
	if _, err := target("at", c.At); err != nil {
		return q, err
	} else if c.At != nil {
		q.At = string(*c.At)
	}
	objects, kind := c.Objects, ""
	if len(objects) > 1 && !strings.Contains(objects[0], "/") {
		objects, kind = objects[1:], objects[0]+"/"
	}
	for _, object := range objects {
		if parts := strings.Split(kind+object, "/"); len(parts) != 2 || parts[0] == "" || parts[1] == "" {
			return q, input.Bad(fmt.Errorf("object: %q: want KIND/NAME, such as namespace/shop or deployment/web -n shop; `quorate undelete` lists what was deleted", kind+object))
		}
		q.Objects = append(q.Objects, kind+object)
	}
	return q, nil
}

func (c *undeleteCmd) Run(ctx context.Context, to streams) error {
	q, err := c.query()
	if err != nil {
		return err
	}
	a, err := servingAgent(ctx, c.Target)
	if err != nil {
		return err
	}
	var r undeleted
	r.Preview, err = withProgress(to.err, "searching the stored log for deletions", func() (control.UndeletePreview, error) {
		return a.PreviewUndelete(ctx, q)
	})
	if errors.Is(err, control.ErrNoRoute) {
		return fmt.Errorf("agent %s runs a release without undelete; upgrade it, or use another --agent", a.Base())
	} else if err != nil {
		return err
	}
	p, text := r.Preview.Preview, c.text(to)
	for _, warning := range p.Warnings {
		fmt.Fprintln(to.err, "WARNING:", warning)
	}
	if len(q.Objects) == 0 {
		printDeletions(text, p)
		return c.result(to, r)
	}
	printUndeletePreview(text, p)
	switch {
	case p.Refused != "":
		err = errors.New("nothing was written, because " + p.Refused)
	case p.Creates() == 0:
		fmt.Fprintln(text, "There is nothing to write.")
	case c.DryRun:
	case !c.Yes && !agreed(ctx, text, "Bring back "+counted(p.Creates(), "object")+"?"):
		return input.Bad(errors.New("not confirmed: nothing was done (--yes skips the question)"))
	default:
		r.Result, err = writeObjects(ctx, a, r.Preview, streams{text, to.err})
	}
	return errors.Join(err, c.result(to, r))
}

// writeObjects carries out a preview. It fails unless each object that it was to create is there.
func writeObjects(ctx context.Context, a *control.Client, p control.UndeletePreview, to streams) (*control.UndeleteAnswer, error) {
	const again = "to finish, run the same command again"
	done, err := withProgress(to.err, "writing "+counted(p.Creates(), "object"), func() (control.UndeleteAnswer, error) {
		return a.Undelete(ctx, control.PrefixRequest{ID: p.ID, By: operator()})
	})
	if errors.Is(err, control.ErrUnanswered) {
		return nil, fmt.Errorf("%w\nsome objects may have been written; %s", err, again)
	} else if err != nil {
		return nil, err
	}
	fmt.Fprintf(to.out, "Brought back %s.\n", counted(done.Created, "object"))
	notes := 0
	for _, o := range p.Objects {
		if o.Note != "" {
			notes++
		}
	}
	if notes > 0 {
		fmt.Fprintf(to.out, "Not everything is as it was: see the NOTE on %s above.\n", counted(notes, "object"))
	}
	for _, ref := range done.Conflicts {
		fmt.Fprintf(to.out, "Not written, because someone else has just taken its name, its owner's name or its address: %s\n", ref)
	}
	for _, ref := range done.Vanished {
		fmt.Fprintf(to.out, "Written, but deleted again at once: %s\n", ref)
	}
	if missing := len(done.Conflicts) + len(done.Vanished); done.Failed != "" {
		err = fmt.Errorf("stopped before the end: %s; %s", done.Failed, again)
	} else if missing > 0 {
		err = fmt.Errorf("%s did not come back; see `quorate manual undelete`", counted(missing, "object"))
	}
	return &done, err
}
