// Package arch holds the tests of the structure: who may import whom, what the
// pure core may use, and that ARCHITECTURE.md names only what exists.
package arch

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	root   = "../.."
	module = "github.com/quorate/quorate/"
)

// arrows says, for each package, which of ours it may import. What is missing
// here may import nothing of ours: a new package says here what it leans on.
var arrows = map[string][]string{
	"internal/plan":           {"internal/cluster"},
	"internal/control":        {"internal/cluster", "internal/plan", "internal/sys/pki", "internal/etcd/putback"},
	"internal/aws/firewall":   {"internal/cluster", "internal/sys/failure", "internal/aws"},
	"internal/store":          {"internal/sys/access", "internal/aws/sdkconfig", "internal/sys/durable"},
	"internal/ledger":         {"internal/sys/format", "internal/cluster", "internal/store"},
	"internal/sys/background": {"internal/sys/child"},
	"internal/sys/failure":    {},
	"internal/etcd/deaf":      {"internal/sys/child"},
	"internal/etcd/gate":      {"internal/etcd/deaf", "internal/etcd/progress", "internal/sys/socket"},
	"internal/sys/socket":     {},
	"internal/sys/smallfile":  {},
	"internal/sys/tlsfiles":   {"internal/sys/input", "internal/sys/smallfile"},
	"internal/sys/pki":        {"internal/sys/durable", "internal/sys/smallfile", "internal/sys/tlsfiles"},
	"internal/sys/child":      {},
	"internal/etcd": {"internal/sys/pid1", "internal/sys/child", "internal/sys/access", "internal/sys/input", "internal/sys/format", "internal/cluster", "internal/sys/durable", "internal/etcd/raftlog/skim",
		"internal/sys/smallfile", "internal/sys/tlsfiles"},
	"internal/backup": {"internal/etcd/raftlog", "internal/sys/format", "internal/backup/chain", "internal/sys/child", "internal/cluster", "internal/sys/durable", "internal/store", "internal/etcd", "internal/backup/seal", "internal/sys/socket",
		"internal/sys/scratch",
		"internal/backup/packed"},
	"internal/backup/chain":      {"internal/sys/format", "internal/etcd/raftlog", "internal/etcd/raftlog/skim", "internal/cluster", "internal/store", "internal/backup/seal"},
	"internal/etcd/raftlog":      {"internal/cluster", "internal/etcd/raftlog/skim"},
	"internal/etcd/raftlog/skim": {},
	"internal/backup/history":    {"internal/backup", "internal/backup/chain", "internal/cluster", "internal/etcd/raftlog", "internal/store"},
	"internal/backup/ship":       {"internal/backup/history", "internal/sys/format", "internal/cluster", "internal/backup/chain", "internal/sys/durable", "internal/etcd/raftlog", "internal/backup/seal", "internal/store"},
	"internal/backup/replay": {"internal/sys/child", "internal/cluster", "internal/backup", "internal/backup/chain", "internal/backup/seal", "internal/store",
		"internal/etcd/keytable"},
	"internal/peers/entry":     {"internal/cluster", "internal/config/human"},
	"internal/peers/static":    {"internal/cluster", "internal/peers/entry"},
	"internal/peers/file":      {"internal/cluster", "internal/config/human", "internal/config/yamlfile", "internal/peers/entry"},
	"internal/peers/aws":       {"internal/cluster", "internal/peers/entry", "internal/peers/query", "internal/aws"},
	"internal/peers/pace":      {"internal/cluster"},
	"internal/peers/dns":       {"internal/cluster", "internal/peers/entry", "internal/peers/pace", "internal/peers/query"},
	"internal/peers/registry":  {"internal/cluster", "internal/peers/entry", "internal/peers/pace"},
	"internal/peers/discovery": {"internal/peers/entry", "internal/peers/query", "internal/peers/registry"},
	"internal/peers/discoveryurl": {"internal/peers/entry", "internal/peers/query",
		"internal/peers/registry", "internal/sys/tlsfiles"},
	"internal/peers/exec":         {"internal/cluster", "internal/peers/entry", "internal/peers/file", "internal/peers/pace", "internal/peers/query"},
	"internal/testutil/named":     {"internal/testutil/apt", "internal/testutil/process"},
	"internal/testutil/etcd34":    {"internal/testutil/apt", "internal/testutil/process"},
	"internal/testutil/skew":      {"internal/testutil/skew/hook"},
	"internal/testutil/etcdbin":   {"internal/testutil/apt", "internal/testutil/download"},
	"internal/testutil/apt":       {"internal/testutil/download"},
	"internal/testutil/apps":      {"internal/testutil/apt", "internal/testutil/kubebin", "internal/testutil/pyvenv"},
	"internal/testutil/kubebin":   {"internal/testutil/apt", "internal/testutil/download", "internal/testutil/pyvenv"},
	"internal/kube":               {"internal/ledger", "internal/store"},
	"internal/peers/kubernetes":   {"internal/cluster", "internal/kube", "internal/peers/entry", "internal/peers/query"},
	"test/setup/apps":             {"internal/testutil/apps"},
	"internal/testutil/pyvenv":    {"internal/testutil/download"},
	"internal/testutil/peerstest": {"internal/cluster", "internal/peers/entry"},
	"internal/peers": {"internal/peers/kubernetes", "internal/cluster", "internal/peers/entry", "internal/peers/static", "internal/peers/file", "internal/peers/aws",
		"internal/peers/dns", "internal/peers/discovery", "internal/peers/discoveryurl", "internal/peers/exec"},
	"internal/config":               {"internal/config/human", "internal/config/yamlfile", "internal/peers/static", "internal/sys/input", "internal/cluster", "internal/peers", "internal/peers/entry", "internal/sys/tlsfiles", "internal/sys/smallfile", "internal/store", "internal/etcd", "internal/aws", "internal/dns/publish", "internal/aws/lifecycle", "internal/aws/firewall", "internal/backup/seal", "internal/backup/seal/kms", "internal/sys/pki"},
	"internal/testutil/storetest":   {"internal/store"},
	"internal/aws":                  {"internal/aws/sdkconfig"},
	"internal/aws/lifecycle":        {"internal/aws", "internal/cluster"},
	"internal/aws/cloudwatch":       {"internal/aws"},
	"internal/dns/publish":          {"internal/cluster", "internal/sys/smallfile"},
	"internal/dns/lookup":           {"internal/cluster"},
	"internal/dns/route53":          {"internal/aws/sdkconfig", "internal/dns/publish"},
	"internal/dns/rfc2136":          {"internal/dns/publish"},
	"internal/dns/cloudflare":       {"internal/dns/publish"},
	"internal/dns/clouddns":         {"internal/dns/publish"},
	"internal/testutil/publishtest": {"internal/cluster", "internal/dns/publish"},
	"test/sim":                      {"internal/cluster", "internal/plan"},
	"internal/testutil/moto":        {"internal/testutil/pyvenv"},
	"internal/agent": {"internal/sys/failure", "internal/agent/backups", "internal/agent/cloud", "internal/agent/dnssync", "internal/agent/failover", "internal/agent/gossip", "internal/agent/handover",
		"internal/agent/fence", "internal/agent/losses",
		"internal/agent/maintenance", "internal/agent/members", "internal/agent/node", "internal/agent/recovery", "internal/agent/rewind",
		"internal/agent/state", "internal/agent/storewatch", "internal/agent/supervisor", "internal/backup", "internal/backup/seal", "internal/cluster", "internal/control", "internal/etcd",
		"internal/ledger", "internal/page", "internal/plan", "internal/store", "internal/sys/durable", "internal/sys/format", "internal/sys/pki",
		"internal/agent/takeover"},
	"internal/agent/backups": {"internal/backup/archive", "internal/agent/node", "internal/backup", "internal/backup/chain", "internal/backup/history", "internal/backup/replay",
		"internal/backup/seal", "internal/backup/ship", "internal/cluster", "internal/control", "internal/etcd", "internal/etcd/raftlog",
		"internal/plan", "internal/store", "internal/sys/durable", "internal/sys/failure",
		"internal/backup/mirror"},
	"internal/agent/cloud":   {"internal/agent/node", "internal/cluster", "internal/plan", "internal/sys/durable", "internal/sys/failure"},
	"internal/agent/dnssync": {"internal/agent/node", "internal/cluster", "internal/dns/publish", "internal/plan", "internal/sys/failure"},
	"internal/agent/gossip":  {"internal/agent/node", "internal/cluster", "internal/control", "internal/plan", "internal/sys/failure", "internal/sys/tlsfiles"},
	"internal/agent/handover": {"internal/agent/node", "internal/cluster", "internal/control", "internal/etcd", "internal/etcd/deaf", "internal/etcd/gate",
		"internal/plan"},
	"internal/agent/failover":    {"internal/agent/node", "internal/cluster", "internal/control", "internal/etcd", "internal/plan"},
	"internal/agent/maintenance": {"internal/sys/pki", "internal/agent/node", "internal/cluster", "internal/etcd", "internal/plan", "internal/sys/tlsfiles"},
	"internal/agent/members":     {"internal/agent/node", "internal/cluster", "internal/etcd", "internal/plan"},
	"internal/agent/node": {"internal/sys/failure", "internal/backup", "internal/backup/seal", "internal/cluster", "internal/control",
		"internal/etcd", "internal/plan", "internal/store", "internal/sys/durable", "internal/sys/format"},
	"internal/agent/recovery": {"internal/backup/archive", "internal/agent/node", "internal/backup", "internal/backup/chain", "internal/backup/replay", "internal/cluster",
		"internal/etcd", "internal/plan", "internal/sys/durable"},
	"internal/agent/rewind": {"internal/agent/node", "internal/backup", "internal/backup/replay", "internal/cluster", "internal/control", "internal/plan",
		"internal/config/human", "internal/etcd", "internal/etcd/keyfile", "internal/etcd/putback"},
	"internal/agent/state": {"internal/agent/node", "internal/cluster", "internal/control",
		"internal/ledger", "internal/plan", "internal/store", "internal/sys/failure", "internal/sys/format"},
	"internal/agent/fence": {"internal/agent/node", "internal/cluster", "internal/ledger", "internal/plan",
		"internal/control", "internal/store"},
	"internal/agent/losses": {"internal/agent/node", "internal/cluster", "internal/etcd", "internal/etcd/raftlog", "internal/ledger", "internal/plan"},
	"internal/agent/storewatch": {"internal/backup/archive", "internal/agent/node", "internal/backup", "internal/backup/chain", "internal/backup/replay", "internal/backup/seal",
		"internal/cluster", "internal/plan", "internal/store"},
	"internal/agent/supervisor": {"internal/agent/node", "internal/cluster", "internal/etcd", "internal/etcd/gate", "internal/etcd/raftlog", "internal/plan",
		"internal/sys/durable", "internal/sys/tlsfiles",
		"internal/sys/smallfile"},
	"internal/testutil/agenttest": {"internal/cluster", "internal/control", "internal/plan"},
	"internal/printed":            {"internal/cluster", "internal/plan", "internal/etcd", "internal/sys/durable"},
	"internal/deploy/stack":       {"internal/deploy/unit", "internal/cluster", "internal/etcd", "internal/backup/seal"},
	"internal/deploy/hosts":       {"internal/cluster", "internal/peers/entry"},
	"internal/deploy/hosts/probe": {"internal/deploy/hosts"},
	"internal/doctor": {"internal/config", "internal/deploy/hosts", "internal/deploy/hosts/probe", "internal/etcd", "internal/ledger", "internal/store",
		"internal/sys/tlsfiles"},
	"internal/proxy":               {"internal/etcd/progress", "internal/cluster", "internal/sys/failure"},
	"internal/deploy/hosts/deploy": {"internal/control", "internal/deploy/hosts", "internal/deploy/hosts/probe", "internal/deploy/hosts/ssh"},
	"internal/app": {"internal/kube", "internal/ledger", "internal/peers/kubernetes", "internal/sys/pid1", "internal/sys/access", "internal/agent", "internal/aws", "internal/aws/cloudwatch", "internal/aws/firewall", "internal/aws/lifecycle",
		"internal/backup", "internal/backup/archive", "internal/backup/verify", "internal/cluster", "internal/config",
		"internal/control", "internal/deploy/hosts/probe", "internal/dns/clouddns", "internal/dns/cloudflare", "internal/dns/publish",
		"internal/dns/rfc2136", "internal/dns/route53", "internal/doctor", "internal/etcd", "internal/peers",
		"internal/plan", "internal/store", "internal/sys/background", "internal/sys/child", "internal/sys/input",
		"internal/sys/tlsfiles", "internal/sys/pki",
		"internal/backup/replay", "internal/backup/timeline", "internal/etcd/keytable",
		"internal/sys/journald",
		"internal/either"},
	"internal/backup/archive": {"internal/backup/seal", "internal/backup", "internal/backup/chain", "internal/backup/replay", "internal/cluster", "internal/etcd", "internal/ledger", "internal/store", "internal/sys/input"},
	"internal/backup/restore": {"internal/backup", "internal/backup/archive", "internal/backup/replay", "internal/cluster",
		"internal/config", "internal/sys/durable", "internal/sys/input"},
	"internal/etcd/putback":    {"internal/cluster", "internal/etcd/keyfile", "internal/etcd/keytable", "internal/sys/scratch"},
	"internal/etcd/keytable":   {"internal/sys/scratch"},
	"internal/backup/timeline": {"internal/backup", "internal/backup/archive", "internal/backup/chain", "internal/backup/replay", "internal/cluster", "internal/etcd/keyfile", "internal/etcd/keytable", "internal/sys/scratch"},
	"internal/agent/takeover": {"internal/agent/node", "internal/backup", "internal/backup/archive", "internal/backup/seal", "internal/cluster", "internal/control", "internal/ledger", "internal/plan", "internal/store",
		"internal/backup/history"},
	"internal/backup/mirror":   {"internal/backup/chain", "internal/cluster", "internal/store"},
	"internal/either":          {"internal/cluster"},
	"internal/backup/seal":     {"internal/sys/input", "internal/sys/smallfile"},
	"internal/backup/verify":   {"internal/backup", "internal/backup/archive", "internal/backup/chain", "internal/backup/replay", "internal/cluster", "internal/config", "internal/etcd", "internal/store", "internal/sys/input"},
	"internal/testutil/debian": {"internal/testutil/apt", "internal/testutil/download", "internal/testutil/pyvenv"},
	"internal/cli": {"docs", "internal/peers/kubernetes", "internal/config/human", "internal/agent", "internal/app", "internal/aws", "internal/backup", "internal/backup/archive",
		"internal/backup/chain", "internal/backup/replay", "internal/backup/restore", "internal/backup/seal", "internal/backup/v2backup",
		"internal/backup/verify", "internal/cluster", "internal/config", "internal/control", "internal/deploy/bundle",
		"internal/deploy/hosts", "internal/deploy/hosts/deploy", "internal/deploy/hosts/probe", "internal/deploy/hosts/ssh", "internal/deploy/stack",
		"internal/deploy/stack/deploy", "internal/deploy/unit", "internal/dev", "internal/dns/lookup", "internal/dns/publish",
		"internal/doctor", "internal/etcd", "internal/etcd/builtin", "internal/etcd/deaf", "internal/ledger",
		"internal/peers", "internal/peers/discovery", "internal/plan", "internal/printed", "internal/proxy",
		"internal/store", "internal/sys/format", "internal/sys/input", "internal/sys/tlsfiles", "internal/sys/pki",
		"internal/backup/timeline", "internal/etcd/keyfile", "internal/etcd/keytable", "internal/etcd/putback",
		"internal/backup/packed", "internal/config/envfile", "internal/sys/journald", "internal/sys/smallfile"},
	"internal/deploy/bundle": {"internal/config", "internal/deploy/hosts", "internal/deploy/hosts/deploy", "internal/deploy/unit", "internal/dns/publish",
		"internal/etcd", "internal/sys/smallfile", "internal/sys/pki"},
	"internal/dev": {"internal/cluster", "internal/etcd", "internal/sys/durable", "internal/sys/format", "internal/sys/input", "internal/sys/tlsfiles", "internal/sys/pki"},
	"internal/etcd/builtin": {"internal/kube", "internal/cluster", "internal/etcd", "internal/etcd/gate",
		"internal/etcd/split",
		"internal/either"},
	"cmd/quorate": {"internal/cli", "internal/sys/pid1"},

	"internal/testutil/storefixture": {"internal/backup", "internal/backup/chain", "internal/cluster", "internal/backup/replay", "internal/backup/seal", "internal/store"},
	"internal/page":                  {"docs", "internal/backup/archive", "internal/backup", "internal/backup/chain", "internal/backup/seal", "internal/cluster", "internal/control", "internal/ledger", "internal/plan", "internal/store"},
	"internal/testutil/systemdtest":  {"internal/testutil/apt"},
	"test/setup":                     {"internal/testutil/kubebin", "internal/testutil/apt", "internal/testutil/debian", "internal/testutil/etcdbin", "internal/testutil/pyvenv", "internal/testutil/quoratebin"},
}

// everywhere are the small helpers that any package but the core may import.
var everywhere = []string{"internal/sys/clock", "internal/sys/flock", "internal/sys/volume", "internal/etcd/metrics"}

// pure is all that the core may import of the standard library.
var pure = []string{"cmp", "encoding/json", "fmt", "slices", "strconv", "strings", "time", "maps", "sort", "math", "net/netip"}

func TestArrows(t *testing.T) {
	for file, imports := range sources(t, false) {
		pkg := filepath.ToSlash(filepath.Dir(file))
		for _, imp := range imports {
			ours, isOurs := strings.CutPrefix(imp, module)
			if isOurs && !slices.Contains(arrows[pkg], ours) && (pkg == "internal/plan" || !slices.Contains(everywhere, ours)) {
				t.Errorf("%s imports %s: no arrow leads there from %s", file, ours, pkg)
			}
			if pkg == "internal/cluster" && strings.Contains(imp, ".") {
				t.Errorf("%s imports %s: the nouns are on the standard library alone", file, imp)
			}
			if pkg == "internal/plan" && !isOurs && !slices.Contains(pure, imp) {
				t.Errorf("%s imports %s: plan decides, it does not act", file, imp)
			}
		}
	}
}

// TestPlanReadsNoClock: Now is a field of the observation.
func TestPlanReadsNoClock(t *testing.T) {
	for _, call := range []string{"time.Now(", "time.Since(", "time.After(", "time.Sleep(", "rand."} {
		files, err := filepath.Glob(filepath.Join(root, "internal/plan/*.go"))
		if err != nil || len(files) == 0 {
			t.Fatalf("no files of plan: %v", err)
		}
		for _, f := range files {
			raw, err := os.ReadFile(f)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(f, "_test.go") && strings.Contains(string(raw), call) {
				t.Errorf("%s calls %s", f, call)
			}
		}
	}
}

// TestArchitecturePage: every file and symbol that the page names exists, and
// the page is short.
func TestArchitecturePage(t *testing.T) {
	raw, err := os.ReadFile(filepath.Join(root, "ARCHITECTURE.md"))
	if err != nil {
		t.Fatal(err)
	}
	page := string(raw)
	if n := strings.Count(page, "\n"); n >= 120 {
		t.Errorf("ARCHITECTURE.md has %d lines: want fewer than 120", n)
	}
	known := symbols(t)
	for _, quoted := range regexp.MustCompile("`([^`\n]+)`").FindAllStringSubmatch(page, -1) {
		name := quoted[1]
		switch {
		case strings.ContainsAny(name, " *<>=$:{") || strings.HasPrefix(name, "-") || strings.HasPrefix(name, "/"):
		case strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "/") || strings.HasSuffix(name, ".md") || strings.HasPrefix(name, "internal/") || strings.HasPrefix(name, "cmd/") || strings.HasPrefix(name, "test/"):
			if !exists(name) {
				t.Errorf("ARCHITECTURE.md names %s: there is none", name)
			}
		case regexp.MustCompile(`^[a-z]+\.[A-Za-z]\w+$`).MatchString(name), regexp.MustCompile(`^Test\w+$`).MatchString(name):
			if !known[name] {
				t.Errorf("ARCHITECTURE.md names %s: there is no such symbol", name)
			}
		}
	}
}

// TestInvariantsRunInCI: no test that ARCHITECTURE.md names is only in `make long`.
func TestInvariantsRunInCI(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "ARCHITECTURE.md"))
	if err != nil {
		t.Fatal(err)
	}
	for file := range sources(t, true) {
		source, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.HasPrefix(source, []byte("//go:build integration && long")) {
			continue
		}
		for _, test := range regexp.MustCompile(`(?m)^func (Test\w+)`).FindAllSubmatch(source, -1) {
			if bytes.Contains(page, fmt.Appendf(nil, "`%s`", test[1])) {
				t.Errorf("%s guards an invariant, and CI does not run %s", test[1], file)
			}
		}
	}
}

func exists(name string) bool {
	for _, base := range []string{"", "internal"} {
		if _, err := os.Stat(filepath.Join(root, base, name)); err == nil {
			return true
		}
	}
	return false
}

// symbols are package.Name of every top-level declaration, and every test's name.
func symbols(t *testing.T) map[string]bool {
	known := map[string]bool{}
	for file := range sources(t, true) {
		tree, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, file), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		add := func(name string) { known[tree.Name.Name+"."+name], known[name] = true, true }
		for _, d := range tree.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				add(d.Name.Name)
			case *ast.GenDecl:
				for _, s := range d.Specs {
					switch s := s.(type) {
					case *ast.TypeSpec:
						add(s.Name.Name)
					case *ast.ValueSpec:
						for _, n := range s.Names {
							add(n.Name)
						}
					}
				}
			}
		}
	}
	return known
}

// sources maps each Go file below cmd, internal and test to its imports.
func sources(t *testing.T, tests bool) map[string][]string {
	out := map[string][]string{}
	for _, top := range []string{"cmd", "internal", "test"} {
		err := filepath.WalkDir(filepath.Join(root, top), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") && !tests {
				return err
			}
			tree, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
			if err != nil {
				return err
			}
			rel, err := filepath.Rel(root, path)
			var imports []string
			for _, i := range tree.Imports {
				imports = append(imports, strings.Trim(i.Path.Value, `"`))
			}
			out[filepath.ToSlash(rel)] = imports
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return out
}
