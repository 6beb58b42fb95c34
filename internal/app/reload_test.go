//go:build integration

package app

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testutil/etcdbin"
)

// TestRefusedArguments: flags of the command line that the etcd of this data does not know are
// taken over once it has gone on to a version that does, without a restart of the agent.
func TestRefusedArguments(t *testing.T) {
	dir, flag := t.TempDir(), "--feature-gates=InitialCorruptCheck=true"
	notes := func(file, text string) {
		t.Helper()
		must(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
	}
	must(t, os.Mkdir(filepath.Join(dir, "etcd"), 0o700))
	notes("etcd-flags.json", `{"worked": []}`)
	notes("etcd/quorate-etcd.json", `"3.5.37"`)
	var c config.Config
	parser, err := kong.New(&c, config.Lenient())
	must(t, err)
	_, err = parser.Parse([]string{"--name=a", "--peers=a=127.0.0.11", "--data-dir=" + dir, "--etcd=" + etcdbin.Directory(t, etcdbin.V35, etcdbin.V36), "--", flag})
	must(t, err)
	var log bytes.Buffer
	w, err := Wire(t.Context(), "test", c, &log)
	must(t, err)
	if len(w.Kept) != 1 || len(w.Config.EtcdFlags) > 0 {
		t.Fatalf("%q, %q: want the flag refused", w.Kept, w.Config.EtcdFlags)
	}
	a, err := agent.New(w.Options, w.Parts)
	must(t, err)
	notes("roll.json", `{"number": 4, "runs": "3.6.18", "before": "3.5.37"}`)
	notes("etcd/quorate-etcd.json", `"3.6.18"`)
	if w.refusedBy != w.etcds() {
		t.Error("they are asked for again while the old version may have to start")
	}
	notes("roll.json", `{"number": 4, "runs": "3.6.18", "before": "3.5.37", "up": true}`)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	w.reload(ctx, a) // ends with what there was to do
	if !slices.Equal(w.Config.EtcdFlags, []string{flag}) || ctx.Err() != nil || !strings.Contains(log.String(), "etcd's flags have changed") {
		t.Errorf("%q, %v:\n%s", w.Config.EtcdFlags, ctx.Err(), log.String())
	}
}
