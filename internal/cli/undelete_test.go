package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/kubedata"
)

func undeleteQuery(t *testing.T, args ...string) string {
	t.Helper()
	parser, err := newParser()
	if err != nil {
		t.Fatal(err)
	}
	k, err := parser.Parse(append([]string{"undelete"}, args...))
	if err != nil {
		return err.Error()
	}
	c, _ := selected[*undeleteCmd](k)
	q, err := c.query(k)
	switch {
	case err != nil:
		return err.Error()
	case q.Targets == nil:
		return fmt.Sprint(q.Kinds, " in ", q.Namespace)
	}
	var objects []string
	for _, t := range q.Targets {
		if t.At != "" || t.Namespace != q.Targets[0].Namespace {
			return fmt.Sprint(q.Targets)
		}
		objects = append(objects, t.Object)
	}
	return fmt.Sprint(objects, " in ", q.Targets[0].Namespace)
}

func TestUndeleteArguments(t *testing.T) {
	for args, want := range map[string]string{
		"-n a":                            "[] in a",
		"cm x with -na":                   "[cm/x cm/with] in a",
		"cm -n a x y":                     "[cm/x cm/y] in a",
		"-n a cm/x cm/y --yes":            "[cm/x cm/y] in a",
		"cm/x --yes --namespace a":        "[cm/x] in a",
		"-n a cm/x -n b":                  "[cm/x] in b",
		"cm/x -n a -n b":                  "[cm/x] in b",
		"cm/x -n a cm/y --namespace=b":    "[{cm/x a } {cm/y b }]",
		"cm/x -n=a cm/y --yes -n b":       "[{cm/x a } {cm/y b }]",
		"-n a cm/x -n b cm/y":             "[{cm/x a } {cm/y b }]",
		"--all deploy,svc cm -n a --at 5": "[deploy svc cm] in a",
		"deploy,svc web":                  "[deploy/web svc/web] in ",
		"cm/x -n":                         "-n needs a namespace",
		"cm":                              "want KIND/NAME",
		"cm/x y":                          "want KIND/NAME",
		"cm/x history=1/0@5":              "want KIND/NAME",
		"--all":                           "needs --at",
		"--all -n a -n b --at 5":          "takes one -n",
		"--all -n a cm --at 5 -n b":       "takes one -n",
		"-n a -n b cm/x":                  "[cm/x] in b",
		"-n a -n b":                       "[] in b",
		"--all cm/x --at 5":               "no names",
		"--all --at 5 --until 4":          "before --at",
		"cm/x --at 4 --until 5":           "--until is for --all",
		"--replace":                       "needs the names",
	} {
		if got := undeleteQuery(t, strings.Fields(args)...); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
}

func TestListingCanBePasted(t *testing.T) {
	release := kubedata.Ref{Kind: "Helm", Namespace: "a", Name: "blog"}
	var out strings.Builder
	new(undeleteCmd).printDeletions(&out, kubedata.Preview{Deletions: []kubedata.Deletion{
		{Ref: kubedata.Ref{Kind: "Namespace", Name: "shop"}, At: "history=1/0@1", Took: 1200, UnderWay: true},
		{Ref: release, At: "history=1/0@2", Took: 1, Exists: true},
		{Ref: kubedata.Ref{Kind: "Secret", Namespace: "a", Name: "part"}, PartOf: &release},
		{Ref: kubedata.Ref{Kind: "Job", Namespace: "a", Name: "done"}, Routine: kubedata.Finished},
		{Ref: kubedata.Ref{Kind: "Secret", Namespace: "b", Name: "db"}, At: "history=1/0@3", Cancelled: true},
	}})
	lines, summary, _ := strings.Cut(out.String(), "3 deletions")
	if !strings.Contains(summary, "1 routine deletion") {
		t.Errorf("the listing is:\n%s", out.String())
	}
	const want = "[{namespace/shop a history=1/0@1} {helm/blog a history=1/0@2} {secret/db b history=1/0@3}]"
	for _, args := range [][]string{{lines}, strings.Fields(lines)} {
		if got := undeleteQuery(t, args...); got != want {
			t.Errorf("%q: got %s", args, got)
		}
	}
}
