package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// TestDataCommands reads an encrypted and signed store, in which revision N puts N-2 in the key k.
func TestDataCommands(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "my keys")
	must(t, seal.Generate(keys))
	recipient, err := os.ReadFile(filepath.Join(keys, "recipient.txt"))
	must(t, err)
	dir, _ := storefixture.Write(t, etcdversion.Version, true,
		seal.New(seal.Keys{Recipients: []string{strings.TrimSpace(string(recipient))}, SignKeyFile: filepath.Join(keys, "sign.pem")}))
	run := func(args string, more ...string) (out, all string, code int) {
		var stdout, stderr bytes.Buffer
		err := dispatch(t.Context(), append(append(strings.Fields("data "+args), "--store", "file://"+dir, "--cluster", "test"), more...), &stdout, &stderr)
		if errors.Is(err, noSuchKey) {
			code = int(noSuchKey)
		} else if err != nil {
			code = exitCode(err)
		}
		return stdout.String(), fmt.Sprintf("%s%s%v", &stdout, &stderr, err), code
	}
	if _, all, code := run("get k"); code == 0 || !strings.Contains(all, "identity") {
		t.Errorf("without the key: exit code %d: %s", code, all)
	}
	for args, want := range map[string]struct {
		code        int
		says, hides string
	}{
		"log --key k --from 41 --to 42":     {0, "42          2026-03-10T12:00:42.000Z  put     2 B       k\n1 change after revision 41", "40"},
		"log --prefix other":                {0, "0 changes after revision 1 ", "REVISION"},
		"log --key k --from 42 -o json":     {0, `"revision":43`, `"value"`},
		"log --key k --prefix k":            {2, "can't be used together", ""},
		"log --from 50 --to 40":             {2, "--from is revision 50, and --to is revision 40", ""},
		"log --from 62 --to 70 -o json":     {2, `"error":"to: `, ""},
		"log --to 2999-01-01T00:00:00Z":     {2, "in the future", ""},
		"diff --from 41 --to 51":            {0, "changed  k\n0 added, 1 changed and 0 deleted", "+ 49"},
		"diff --from 41 --to 51 --values":   {0, "changed  k\n       - 39\n       + 49\n", ""},
		"diff --from 41 -o json":            {0, `"changed":1`, `"value"`},
		"diff --from 41 --to 41 -o json":    {0, `"keys": [`, ""},
		"diff --from 2020-01-01T00:00:00Z":  {0, "(revision 1); starting there", ""},
		"get k --at 2020-01-01T00:00:00Z":   {2, "the earliest is revision 1", ""},
		"get k --at 41":                     {0, "k\n39\n1 key at revision 41", ""},
		"get k --at 2026-03-10T12:00:40Z":   {0, "1 key at revision 40 ", ""},
		`get "\x6b" --quoted --at 41 --raw`: {0, "391 key at", ""},
		`get "\x6b" --at 41`:                {3, `there was no key "\"\\x6b\"" at revision 41`, ""},
		"get k --keys-only -o json":         {0, `"key":"k"`, `"value"`},
		"get k --at 70":                     {2, "the log ends at revision 64", ""},
		"get k --raw --prefix":              {2, "raw:", ""},
		"usage --at 41":                     {0, "1 key and 3 B at revision 41", ""},
		"usage -o json":                     {0, `"writes":63`, ""},
		"usage --depth 0":                   {2, "depth:", ""},
	} {
		out, all, code := run(args, "--backup-identity-file", filepath.Join(keys, "identity.txt"), "--backup-verify-key-file", filepath.Join(keys, "verify.pem"))
		invalid := strings.HasSuffix(args, "json") && !json.Valid([]byte(out))
		if code != want.code || invalid || !strings.Contains(all, want.says) || want.hides != "" && strings.Contains(all, want.hides) {
			t.Errorf("%s: exit code %d\n%s", args, code, all)
		}
	}
}

func TestLargeDeleteIsOneLine(t *testing.T) {
	var out bytes.Buffer
	p := &logPrinter{out: &listing{Writer: bufio.NewWriter(&out)}}
	for i := range 500 {
		p.Change(keytable.Change{Revision: 9, Key: fmt.Sprint("a/\x1b", i), Deleted: true, Size: 2})
	}
	p.Change(keytable.Change{Revision: 9, Key: "b\n"})
	must(t, p.Revision(cluster.Point{}, replay.Origin{User: "ann"}, 600)())
	must(t, p.out.Flush())
	lines := strings.Split(out.String(), "\n")
	if len(lines) != 4 || !strings.HasSuffix(lines[1], `1000 B    500 keys that begin with "a/\x1b"  (user ann; 600 keys in all; go back to revision 8)`) ||
		!strings.HasSuffix(lines[2], `"b\n"  (user ann)`) {
		t.Errorf("printed:\n%s", &out)
	}
}
