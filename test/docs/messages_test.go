package docs

import (
	"context"
	"io/fs"
	"os"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// TestRunbookMessages: each message in the runbook's index is one that etcd or quorate prints.
func TestRunbookMessages(t *testing.T) {
	var printed strings.Builder
	for _, err := range []error{context.DeadlineExceeded, rpctypes.ErrNoLeader, rpctypes.ErrTimeout, rpctypes.ErrTooManyRequests,
		rpctypes.ErrNoSpace, rpctypes.ErrCorrupt, rpctypes.ErrCompacted, rpctypes.ErrInvalidAuthToken} {
		printed.WriteString(err.Error() + "\n")
	}
	err := fs.WalkDir(os.DirFS(root), "internal", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			printed.WriteString(strings.Join(find(`("(?:[^"\\\n]|\\.)*")`, read(t, name)), "\n"))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	_, index, _ := strings.Cut(read(t, "docs/runbook.md"), "\n## Find by message\n")
	index, _, _ = strings.Cut(index, "\n## ")
	messages := find("`([^`]+)`", strings.Join(find("(?m)^\\| (`[^|]+)", index), ""))
	if len(messages) == 0 {
		t.Fatal("found no messages")
	}
	for _, message := range messages {
		if !strings.Contains(printed.String(), message) {
			t.Errorf("docs/runbook.md lists %q: nothing prints that", message)
		}
	}
}

// TestSampleFindings: the findings that the pages for an outage show are worded as status prints them.
func TestSampleFindings(t *testing.T) {
	printed := strings.NewReplacer("n1", "a", "n2", "b", "n3", "c", "n9", "d").Replace(read(t, "internal/cli/testdata/findings.txt"))
	for _, page := range []string{"docs/runbook.md", "docs/reference/rare-incidents.md", "docs/operate/disk-faults.md"} {
		lines := find(`(?m)^ *((?:Finding \d|What happened:|What it means:|Runbook:) .*)`, read(t, page))
		if len(lines) == 0 {
			t.Errorf("%s shows no finding", page)
		}
		for _, line := range lines {
			if !strings.Contains(printed, "\n"+line+"\n") {
				t.Errorf("%s shows %q: status does not print that", page, line)
			}
		}
	}
}
