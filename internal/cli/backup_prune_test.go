package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/retention"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

const (
	aMonth    = 30 * 24 * time.Hour
	everyRule = "--backup-window=0 --keep-last=1 --keep-hourly=0 --keep-daily=0 --keep-weekly=0 --keep-monthly=0"
)

func pruneCommand(t *testing.T, file, flags string) *backupPrune {
	args := append([]string{"backup", "prune", "--config="}, strings.Fields(flags)...)
	if file != "" {
		args[2] += writeFile(t, filepath.Join(t.TempDir(), "node.yaml"), file+"\n")
	}
	parser, err := newParser()
	must(t, err)
	k, err := parser.Parse(args)
	must(t, err)
	c, _ := selected[*backupPrune](k)
	must(t, c.inherit(t.Context(), k, io.Discard))
	return c
}

func TestPruneRules(t *testing.T) {
	agents := &retention.Recorded{Rules: retention.Rules{Policy: plan.Retention{Window: aMonth, Last: 20, Hourly: 24, Daily: 7, Weekly: 4, Monthly: 12}}}
	for _, row := range []struct {
		recorded              *retention.Recorded
		file, flags, variable string
		want, warns           string // the window, Last, Daily, Monthly and the sources
	}{
		{want: "7d 10 7 0 [defaults]"},
		{flags: "--keep-last 5", want: "7d 5 7 0 [flags defaults]"},
		{file: "backup-window: 2d", want: "2d 10 7 0 [configuration]"},
		{recorded: agents, want: "30d 20 7 12 [agents]"},
		{recorded: agents, flags: "--keep-daily 3", want: "30d 20 3 12 [flags agents]", warns: "less than the agents"},
		{recorded: agents, flags: "--keep-daily 9", want: "30d 20 9 12 [flags agents]"},
		{recorded: agents, flags: "--keep-last 50", want: "30d 50 7 12 [flags agents]"},
		{recorded: agents, flags: "--backup-window 2d", want: "2d 20 7 12 [flags agents]", warns: "less than the agents"},
		{recorded: agents, variable: "2d", want: "30d 20 7 12 [agents]"},
		{recorded: agents, variable: "90d", want: "90d 20 7 12 [agents configuration]"},
		{variable: "3d", want: "3d 10 7 0 [configuration]"},
		{recorded: agents, flags: everyRule, want: "0d 1 0 0 [flags]", warns: "less than the agents"},
		{recorded: agents, file: "backup-keep: 1", want: "30d 20 7 12 [agents]"},
		{recorded: agents, file: "backup-window: 60d", want: "60d 20 7 12 [agents configuration]"},
		{recorded: agents, file: "backup-window: 2d", flags: "--keep-last 50", want: "30d 50 7 12 [flags agents]"},
		{recorded: &retention.Recorded{}, flags: "--keep-daily 3", want: "0d 2147483647 3 0 [flags agents]"}, // they keep everything
	} {
		t.Run(row.want, func(t *testing.T) {
			if row.variable != "" {
				t.Setenv("QUORATE_BACKUP_WINDOW", row.variable)
			}
			c := pruneCommand(t, row.file, row.flags)
			r := c.rules(row.recorded)
			var warned strings.Builder
			c.warnOfRules(&warned, r)
			got := fmt.Sprintf("%s %d %d %d %v", retention.WindowText(r.Window), r.Last, r.Daily, r.Monthly, r.From)
			if got != row.want || !strings.Contains(warned.String(), row.warns) || row.warns == "" && warned.Len() > 0 {
				t.Errorf("%+v: got %s, and the warnings %q", row, got, &warned)
			}
		})
	}
}

// prunable returns a store of three snapshots and their log.
func prunable(t *testing.T, signKey string) (*damagedStore, retention.RulesPlace) {
	s := &damagedStore{t: t, signKey: signKey}
	s.dir, s.manifests = storefixture.Write(t, etcdversion.Version, true, s.keys())
	st, err := store.Open(t.Context(), "file://"+s.dir, "test")
	must(t, err)
	t.Cleanup(func() { st.Close() })
	return s, retention.RulesPlace{Store: st, Cluster: "test", Keys: s.keys()}
}

func (s *damagedStore) pruneWith(flags string) (string, error) {
	return s.run(append([]string{"backup", "prune"}, strings.Fields(flags)...)...)
}

func (s *damagedStore) snapshotsLeft() (left []int) {
	for i, key := range s.manifests {
		if _, err := os.Stat(s.path(key)); err == nil {
			left = append(left, i)
		}
	}
	return left
}

// TestPruneFollowsTheRecord also compares the preview with what can really be restored afterwards.
func TestPruneFollowsTheRecord(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		policy plan.Retention
		tested bool // the second snapshot
		left   []int
	}{
		"a window":          {plan.Retention{Last: 1, Window: aMonth}, false, []int{0, 2}},
		"the newest":        {plan.Retention{Last: 1}, false, []int{2}},
		"a tested snapshot": {plan.Retention{Last: 1}, true, []int{1, 2}},
		"everything":        {plan.Retention{}, false, []int{0, 1, 2}},
	} {
		s, place := prunable(t, "")
		rules := retention.Rules{Policy: row.policy}
		if row.tested {
			rules.Tested = s.manifests[1]
		}
		must(t, place.Record(t.Context(), rules))
		st := archive.New(place.Store, "test", nil, nil)
		before, err := st.Ranges(t.Context(), archive.RangeOptions{})
		must(t, err)
		preview, err := s.pruneWith("--dry-run")
		must(t, err)
		out, err := s.pruneWith("--yes -o json")
		must(t, err)
		var done pruned
		must(t, json.Unmarshal([]byte(out), &done))
		after, err := st.Ranges(t.Context(), archive.RangeOptions{})
		must(t, err)
		if left := s.snapshotsLeft(); !slices.Equal(left, row.left) {
			t.Errorf("%s: snapshots %v are left, want %v", name, left, row.left)
		}
		if want := (restorable{before.All(), after.All()}); !reflect.DeepEqual(*done.Restorable, want) {
			t.Errorf("%s: it has promised %+v, but the store has %+v", name, *done.Restorable, want)
		}
		ending := "restorable after:\n  every second from " + after.All()[0].String() + "\n"
		if len(row.left) == 3 {
			ending = "nothing to delete\n"
		}
		if !strings.Contains(preview, "from the agents, who recorded") || !strings.HasSuffix(preview, ending) {
			t.Errorf("%s: the preview is\n%s", name, preview)
		}
	}
}

func TestPrunePreviewWithoutARecord(t *testing.T) {
	t.Parallel()
	s, _ := prunable(t, "")
	out, err := s.pruneWith("--dry-run --backup-window=0 --keep-last=1 --keep-hourly=0 --keep-daily=0 --keep-weekly=0")
	if !strings.Contains(out, "from the default rules") || err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestPruneRefusesARecordThatItCannotTrust(t *testing.T) {
	t.Parallel()
	const first, second = "retention/rules/0000000001", "retention/rules/0000000002"
	newKey := func() string {
		dir := filepath.Join(t.TempDir(), "keys")
		must(t, seal.Generate(dir))
		return filepath.Join(dir, "sign.pem")
	}
	ours, others := newKey(), newKey()
	little := retention.Rules{Policy: plan.Retention{Last: 1}}
	recordWith := func(key string) func(*damagedStore, retention.RulesPlace) {
		return func(_ *damagedStore, p retention.RulesPlace) {
			p.Keys = seal.New(seal.Keys{SignKeyFile: key})
			must(t, p.Record(t.Context(), little))
		}
	}
	for name, row := range map[string]struct {
		key, flags string
		change     func(*damagedStore, retention.RulesPlace)
		want       string
	}{
		"a changed digit": {"", "", func(s *damagedStore, _ retention.RulesPlace) { s.replace(first+".json", `"last":3`, `"last":1`) }, "is damaged"},
		"empty, with one rule given": {"", "--keep-last=1", func(s *damagedStore, _ retention.RulesPlace) {
			s.replace(first+".json", ".*", "")
		}, "is damaged"},
		"newer":     {"", "", func(s *damagedStore, _ retention.RulesPlace) { s.replace(first+".json", `"format":1`, `"format":99`) }, "upgrade quorate"},
		"withdrawn": {"", "", func(s *damagedStore, _ retention.RulesPlace) { s.remove(first + ".valid") }, "out of date"},
		"unsigned":  {ours, "--backup-allow-unsigned", recordWith(""), "not signed"},
		"forged":    {ours, "", recordWith(others), seal.ErrForged.Error()},
		"an old one under a higher number": {ours, "", func(s *damagedStore, _ retention.RulesPlace) {
			for _, suffix := range []string{".json", ".valid"} {
				must(t, os.Link(s.path(first+suffix), s.path(second+suffix)))
			}
		}, "is damaged"},
	} {
		s, place := prunable(t, row.key)
		must(t, place.Record(t.Context(), retention.Rules{Policy: plan.Retention{Last: 3}}))
		row.change(s, place)
		_, err := s.pruneWith("--yes " + row.flags)
		if text := fmt.Sprint(err); !strings.Contains(text, row.want) || !strings.Contains(text, "give every rule") || len(s.snapshotsLeft()) != 3 {
			t.Errorf("%s: %v, with snapshots %v left", name, err, s.snapshotsLeft())
		}
		if _, err := s.pruneWith("--yes " + everyRule); err != nil || len(s.snapshotsLeft()) != 1 {
			t.Errorf("%s, with every rule: %v, with snapshots %v left", name, err, s.snapshotsLeft())
		}
	}
}

func TestPruneStopsIfTheRulesGrowDuringItsQuestion(t *testing.T) {
	s, place := prunable(t, "")
	must(t, place.Record(t.Context(), retention.Rules{Policy: plan.Retention{Last: 1}}))
	preview := writerFunc(func(text []byte) {
		if bytes.HasPrefix(text, []byte("restorable after")) {
			must(t, place.Record(t.Context(), retention.Rules{Policy: plan.Retention{Last: 3}}))
		}
	})
	err := dispatch(t.Context(), []string{"backup", "prune", "--yes", "--store", s.dir, "--cluster", "test"}, preview, io.Discard)
	if !strings.Contains(fmt.Sprint(err), "have just changed") || len(s.snapshotsLeft()) != 3 {
		t.Errorf("%v, with snapshots %v left", err, s.snapshotsLeft())
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(text []byte) (int, error) {
	f(text)
	return len(text), nil
}
