package docs

import (
	"context"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/quorate/quorate/docs"
)

// etcdLogs are lines of etcd's log, which its packages do not export.
var etcdLogs = []string{
	`{"level":"warn","msg":"apply request took too long","took":"312.4ms","expected-duration":"100ms"}`,
	`{"level":"warn","msg":"slow fdatasync","took":"1.2s","expected-duration":"1s"}`,
	`leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk`,
	`panic: tocommit(9) is out of range [lastIndex(3)]. Was the raft log corrupted, truncated, or lost?`,
	`member 8e9e05c52164694d has already been bootstrapped`,
	`request cluster ID mismatch (got a1b2 want c3d4)`,
	`memberID:13803658152347727308 alarm:NOSPACE`,
	`wal: crc mismatch`,
	`walpb: crc mismatch: expected crc: 4ddc3f9e computed: 7b1a0c55`,
}

// etcdMessages are what operators paste from etcd and its clients.
func etcdMessages() []string {
	all := slices.Clone(etcdLogs)
	for _, err := range []error{context.DeadlineExceeded, rpctypes.ErrNoLeader, rpctypes.ErrTimeout, rpctypes.ErrTooManyRequests,
		rpctypes.ErrNoSpace, rpctypes.ErrCorrupt, rpctypes.ErrCompacted, rpctypes.ErrInvalidAuthToken, rpctypes.ErrRequestTooLarge} {
		all = append(all, err.Error())
	}
	return all
}

func listedMessages(t *testing.T) []string {
	t.Helper()
	index, err := docs.Embedded().Resolve("runbook#find-by-message")
	messages := find("`([^`]+)`", strings.Join(find("(?m)^\\| (`[^|]+)", index.Text), ""))
	if len(messages) == 0 {
		t.Fatalf("found no messages: %v", err)
	}
	return messages
}

// TestPastedMessages: a message, bare or in a line of a log, finds its own row and one section.
func TestPastedMessages(t *testing.T) {
	for _, message := range slices.Concat(etcdMessages(), listedMessages(t), []string{"request is too large", "database space exceeded", "NOSPACE"}) {
		for _, pasted := range []string{message, strings.ToUpper(message), "Jan 09 10:00:01 a etcd[811]: Error: " + message + "\n"} {
			found := docs.Embedded().Search(pasted)
			if len(found) != 1 || found[0].Anchor != "find-by-message" {
				t.Errorf("%q finds %d sections, and no row", pasted, len(found))
			} else if row, section, _ := strings.Cut(found[0].Text, "\n\n"); strings.Contains(row, "|") || !strings.HasPrefix(section, "#") {
				t.Errorf("%q finds no row with its section:\n%s", pasted, found[0].Text)
			}
		}
	}
}

// TestRunbookMessages: each message in the runbook's index is one that etcd or quorate prints.
func TestRunbookMessages(t *testing.T) {
	var printed strings.Builder
	printed.WriteString(regexp.MustCompile(`\(9\)| [0-9a-f]{16}`).ReplaceAllString(strings.Join(etcdMessages(), "\n"), ""))
	err := fs.WalkDir(os.DirFS(root), "internal", func(name string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			printed.WriteString(strings.Join(find(`("(?:[^"\\\n]|\\.)*")`, read(t, name)), "\n"))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, message := range listedMessages(t) {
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
		if len(lines) == 0 && page == "docs/runbook.md" {
			t.Errorf("%s shows no finding", page)
		}
		for _, line := range lines {
			if !strings.Contains(printed, "\n"+line+"\n") {
				t.Errorf("%s shows %q: status does not print that", page, line)
			}
		}
	}
}
