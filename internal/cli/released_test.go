package cli

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/hostfiles"
	"github.com/quorate/quorate/internal/backup/restore"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/backup/v2backup"
	"github.com/quorate/quorate/internal/backup/verify"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/config/record"
	"github.com/quorate/quorate/internal/control"
	"github.com/quorate/quorate/internal/deploy/hosts"
	"github.com/quorate/quorate/internal/deploy/stack/deploy"
	"github.com/quorate/quorate/internal/doctor"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/locate"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/testutil/released"
	"github.com/quorate/quorate/internal/top"
)

// TestReleasedCLI: no command, flag, variable or configuration key of the released manual disappears.
func TestReleasedCLI(t *testing.T) {
	parser, err := newParser()
	must(t, err)
	names := commandNames("quorate", parser.Model.Node)
	for _, flag := range slices.Concat(slices.Collect(maps.Keys(elasticFlags)), glogSwitches, glogValues) {
		names = append(names, "quorate elastic-etcd --"+flag)
	}
	_, err = fromElastic([]string{"elastic-etcd"}, func(variable string) (string, bool) {
		names = append(names, "quorate elastic-etcd $"+variable)
		value, set := map[string]string{"ELASTIC_ETCD_NAME": "a", "ELASTIC_ETCD_DISCOVERY": "http://127.0.0.1/token"}[variable]
		return value, set
	})
	must(t, err)
	file, err := kong.New(&config.Config{}, kong.NoDefaultHelp())
	must(t, err)
	for _, key := range file.Model.Flags {
		if key.Name != "config" {
			names = append(names, "config key "+key.Name)
		}
	}
	released.Check(t, "cli", names)
}

// commandNames lists a command, everything it accepts, and the same for its subcommands.
func commandNames(command string, n *kong.Node) []string {
	names := []string{command}
	add := func(prefix string, words ...string) {
		for _, word := range words {
			names = append(names, command+" "+prefix+word)
		}
	}
	for _, f := range slices.Concat(n.AllFlags(false)...) {
		add("--", append([]string{f.Name}, f.Aliases...)...)
		add("$", f.Envs...)
		if f.Short != 0 {
			add("-", string(f.Short))
		}
		if f.Tag.Negatable != "" {
			add("--no-", f.Name)
		}
		if f.Enum != "" {
			add("--"+f.Name+"=", f.EnumSlice()...)
		}
	}
	for i := range n.Positional {
		add("argument ", strconv.Itoa(i+1))
	}
	if n.DefaultCmd != nil {
		add("defaults to ", n.DefaultCmd.Name)
	}
	for _, child := range n.Children {
		for _, name := range append([]string{child.Name}, child.Aliases...) {
			names = append(names, commandNames(command+" "+name, child)...)
		}
	}
	return names
}

// TestReleasedJSON: no listed field of the API or a command disappears or changes its type. Of an
// observation, the list has the ledger's entries, which are stored, and the facts that the
// released recover, dns, explain and ssh deploy read by name.
func TestReleasedJSON(t *testing.T) {
	var checks bytes.Buffer
	must(t, printChecks(&checks, released.Filled[[]doctor.Check](), true))
	decision := released.Filled[plan.Decision]()
	decision.Steps = []plan.Step{plan.StartEtcd{}}
	entry := released.Filled[ledger.Entry]()
	entry.What = agent.JournalEntry{} // "explain" has the full observation
	var fields []string
	for name, document := range map[string]any{
		"acknowledge":           released.Filled[control.AcknowledgeAnswer](),
		"acknowledge-request":   released.Filled[control.AcknowledgeRequest](),
		"agent-settings":        released.Filled[record.Record](), // stored; no fixture has every field
		"aws-status":            released.Filled[deploy.Status](),
		"backup":                released.Filled[cluster.Backup](),
		"backup-export":         released.Filled[exported](),
		"backup-import":         released.Filled[v2backup.Result](),
		"backup-prune":          released.Filled[pruned](),
		"backup-request":        released.Filled[control.BackupRequest](),
		"backup-verify":         released.Filled[verify.Verdict](),
		"bug-report":            released.Filled[writtenReport](),
		"claim":                 released.Filled[control.ClaimAnswer](),
		"claim-request":         released.Filled[control.ClaimRequest](),
		"decision":              decision,
		"diagnostics":           released.Filled[control.Diagnostic](),
		"dns":                   released.Filled[dnsChanges](),
		"doctor":                json.RawMessage(checks.Bytes()),
		"error":                 released.Filled[control.Error](),
		"explain":               released.Filled[control.Explanation](),
		"found-etcd":            released.Filled[config.Found](), // stored; no fixture has every field
		"hold-request":          released.Filled[control.HoldRequest](),
		"host-files":            released.Filled[hostfiles.Version](), // stored; no fixture has every field
		"journal":               entry,
		"journal-order":         released.Filled[control.Order](),
		"journal-replay":        released.Filled[replayed](),
		"leave-request":         released.Filled[control.LeaveRequest](),
		"log-end":               released.Filled[backup.LogTail](), // stored; no fixture has every field
		"pause":                 released.Filled[control.PauseAnswer](),
		"pause-request":         released.Filled[control.PauseRequest](),
		"protection":            released.Filled[seal.Protection](), // stored; no fixture has every field
		"recover":               released.Filled[cluster.Verdict](),
		"recover-request":       released.Filled[control.RecoverRequest](),
		"release-request":       released.Filled[control.ReleaseRequest](),
		"report":                released.Filled[cluster.Report](),
		"restorable":            released.Filled[control.Restorable](),
		"restore":               released.Filled[restore.Result](),
		"restore-dry-run":       released.Filled[restorePlan](),
		"restore-in-place":      released.Filled[inPlaceReport](),
		"restored-etcd":         released.Filled[etcd.Restored](), // stored
		"resume-request":        released.Filled[control.ResumeRequest](),
		"retention-rules":       released.Filled[retention.Rules](), // stored; no fixture has every field
		"rewind":                released.Filled[rewound](),         // with the answers of both routes
		"rewind-prefix":         released.Filled[putBack](),         // likewise
		"rewind-prefix-query":   released.Filled[control.PrefixQuery](),
		"rewind-prefix-request": released.Filled[control.PrefixRequest](),
		"rewind-query":          released.Filled[control.RewindQuery](),
		"rewind-request":        released.Filled[control.RewindRequest](),
		"roll":                  released.Filled[control.RollAnswer](),
		"roll-request":          released.Filled[control.RollRequest](),
		"saved-files.needs":     released.Filled[locate.Needs](),         // stored; no fixture has every field
		"shortened-window":      released.Filled[retention.Shortening](), // stored, and in no fixture
		"ssh-check":             released.Filled[[]hosts.Fault](),
		"ssh-survey":            released.Filled[hosts.Survey](),
		"status":                released.Filled[control.Status](),
		"swap-stores":           released.Filled[control.SwapAnswer](),
		"swap-stores-request":   released.Filled[control.SwapRequest](),
		"takeover-preview":      released.Filled[control.TakeoverPreview](),
		"top":                   released.Filled[top.View](),
		"top-local":             released.Filled[top.Local](),
		"takeover-request":      released.Filled[control.TakeoverRequest](),
		"undelete":              released.Filled[undeleted](), // with the answers of both routes
		"undelete-query":        released.Filled[control.UndeleteQuery](),
	} {
		fields = append(fields, released.JSONFields(t, name, document)...)
	}
	released.Check(t, "json", fields)
}

// TestReleasedCommandJSON is TestReleasedJSON for the commands whose output has no named type.
func TestReleasedCommandJSON(t *testing.T) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("../../test/e2e/testdata/628f637/plain/store")))
	stored, ca := []string{"--store", "file://" + dir, "--cluster", "test"}, filepath.Join(dir, "ca")
	unready := httptest.NewServer(http.NotFoundHandler())
	defer unready.Close()
	var fields []string
	for _, c := range []struct {
		name string
		args []string
	}{
		{"backup-keygen", []string{"backup", "keygen", filepath.Join(dir, "keys")}},
		{"data-diff", append([]string{"data", "diff", "--from", "5", "--values"}, stored...)},
		{"data-get", append([]string{"data", "get", "--prefix", "0/"}, stored...)},
		{"data-log", append([]string{"data", "log"}, stored...)},
		{"data-usage", append([]string{"data", "usage"}, stored...)},
		{"ready", []string{"ready", "--agent", unready.URL}},
		{"tls-init", []string{"tls", "init", ca}},
		{"tls-issue", []string{"tls", "issue", "--tls-dir", ca, "--role", "viewer", "--pkcs12", "--out", filepath.Join(dir, "ann"), "ann"}},
		{"version", []string{"version"}},
	} {
		var out, errOut bytes.Buffer
		if err := dispatch(t.Context(), append(c.args, "-o", "json"), &out, &errOut); (err != nil) != (c.name == "ready") {
			t.Fatalf("%s: %v\n%s", c.name, err, &errOut)
		}
		fields = append(fields, released.JSONFields(t, c.name, json.RawMessage(out.Bytes()))...)
	}
	for name, part := range map[string]any{ // with the fields that this store does not show
		"data-diff.keys[]": released.Filled[struct {
			jsonKey
			jsonPair
		}](),
		"data-diff.keys[].new": released.Filled[jsonVersion](),
		"data-diff.keys[].old": released.Filled[jsonVersion](),
		"data-get.keys[]": released.Filled[struct {
			jsonKey
			jsonVersion
		}](),
		"data-log.changes[]":    released.Filled[loggedChange](),
		"data-log.gaps[]":       released.Filled[timeline.Gap](),
		"data-usage.prefixes[]": released.Filled[jsonPrefix](),
	} {
		fields = append(fields, released.JSONFields(t, name, part)...)
	}
	released.Check(t, "command-json", fields)
}
