package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/agent"
	"github.com/quorate/quorate/internal/cluster"
	kubeclient "github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/plan"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/kubeapi"
)

// configMapsPath is where the API server has the ConfigMaps of the StatefulSet ns/etcd.
const configMapsPath = "/api/v1/namespaces/ns/configmaps"

// readsLedgerIn returns a check that reads the ledger of one of a fixture's stores.
// The ledger must have a record for each of the patterns.
func readsLedgerIn(dir string, patterns ...string) func(fixture) {
	return func(f fixture) {
		files, records := os.DirFS(filepath.Join(f.dir, dir, "test")), map[string]string{}
		must(f.t, fs.WalkDir(files, "ledger", func(key string, e fs.DirEntry, err error) error {
			ofBackups := path.Dir(key) == "ledger/backups" || key == "ledger/log-end.json" || path.Dir(key) == "ledger/log-end" || key == "ledger/log-start.json" // a restore reads these
			if err == nil && !e.IsDir() && !ofBackups && path.Dir(key) != "ledger/probe" {
				records[key] = f.read(path.Join(dir, "test", key))
			}
			return err
		}))
		st, err := store.Open(f.t.Context(), "file://"+filepath.Join(f.dir, dir), "test")
		must(f.t, err)
		defer st.Close()
		wantLedger(f.t, st, records, patterns...)
	}
}

// readsConfigMaps finds each record under the name that the release gave its ConfigMap.
func (f fixture) readsConfigMaps() {
	api, records := kubeapi.Start(f.t.(*testing.T)), map[string]string{}
	for _, raw := range parsed[struct{ Items []json.RawMessage }](f.t, f.read("configmaps.json")).Items {
		m := parsed[struct {
			Metadata struct {
				Name                string
				Labels, Annotations map[string]string
			}
			Data map[string]string
		}](f.t, string(raw))
		api.Set(configMapsPath+"/"+m.Metadata.Name, string(raw))
		if m.Metadata.Labels[kubeclient.LedgerLabel] != "etcd" { // the stand-in ignores selectors
			f.t.Errorf("the label %s does not select %s", kubeclient.LedgerLabel, m.Metadata.Name)
		}
		for _, record := range m.Data {
			key, named := strings.CutPrefix(m.Metadata.Annotations["quorate-key"], "test/")
			if !named { // the member lists share a ConfigMap
				key = fmt.Sprintf("ledger/%010d/checkpoint.json", parsed[struct{ Epoch int }](f.t, record).Epoch)
			}
			records[key] = record
		}
	}
	wantLedger(f.t, &kubeclient.Records{Client: kubeclient.At(api.URL, ""), Namespace: "ns", Set: "etcd", Cluster: "test"}, records,
		"*2/charter.json", "*2/started/*", "*2/ready.json", "*1/checkpoint.json", "*2/checkpoint.json", "*1/claims/*", "*1/verdict/*", "*1/journal/*", "lock/*")
}

type listedStore interface {
	ledger.Store
	ledger.Lister
}

// wantLedger reads each of the records from st as an agent does, and wants every stored field
// in the result. Journal entries must be listed, and be decided the same way again unless they are too old.
func wantLedger(t testing.TB, st listedStore, records map[string]string, patterns ...string) {
	t.Helper()
	keys := slices.Sorted(maps.Keys(records))
	for _, pattern := range patterns {
		if !slices.ContainsFunc(keys, func(key string) bool { ok, _ := path.Match("ledger/"+pattern, key); return ok }) {
			t.Errorf("the fixture has no ledger/%s, only %q", pattern, keys)
		}
	}
	journal, _, err := ledger.Journalled(t.Context(), st)
	must(t, err)
	for _, key := range keys {
		var got any
		if i := slices.IndexFunc(journal, func(n ledger.Noted) bool { return n.Key == key }); i >= 0 {
			got, err = replayEntry(t.Context(), st, journal[i])
		} else {
			got, err = readRecord(t.Context(), ledger.Open(endingAt{st, key}, "test"), key, records[key])
		}
		if err != nil {
			t.Errorf("%s: %v", key, err)
			continue
		}
		wantFields(t, key, records[key], got)
	}
}

// endingAt hides the entries that follow one key of a sequence, which makes that key the newest.
type endingAt struct {
	ledger.Store
	last string
}

func (s endingAt) Read(ctx context.Context, key string) ([]byte, error) {
	if path.Dir(key) == path.Dir(s.last) && key > s.last {
		return nil, store.ErrNotFound
	}
	return s.Store.Read(ctx, key)
}

// readRecord calls the method that reads the record at key.
func readRecord(ctx context.Context, l *ledger.Ledger, key, stored string) (any, error) {
	parts := strings.Split(strings.TrimSuffix(key, ".json"), "/")
	n, notEpoch := strconv.ParseUint(parts[1], 10, 64)
	epoch, kind := cluster.Epoch(n), parts[1]
	if notEpoch == nil {
		kind = parts[2]
	}
	switch kind {
	case "charter":
		return l.CharterOf(ctx, epoch)
	case "started":
		return l.Started(ctx, epoch, parts[3])
	case "ready":
		return l.Ready(ctx, epoch)
	case "checkpoint":
		return l.Checkpoint(ctx, epoch)
	case "claims":
		return l.NewestClaim(ctx, epoch, 1)
	case "lock":
		return l.Lock(ctx, 1)
	case "takeover":
		return l.Takeover(ctx)
	case "agent-secret":
		secret, err := l.AgentSecret(ctx)
		return map[string]string{"secret": secret}, err
	case "verdict":
		var v struct {
			cluster.Verdict
			Nonce string `json:"nonce"` // the ledger checks it, and does not return it
		}
		err := json.Unmarshal([]byte(stored), &struct{ Nonce *string }{&v.Nonce})
		if err == nil {
			v.Verdict, err = l.Verdict(ctx, epoch)
		}
		return v, err
	}
	return nil, fmt.Errorf("the test does not know how to read a %s", kind)
}

// replayEntry returns a journal entry as it was understood.
func replayEntry(ctx context.Context, st ledger.Store, n ledger.Noted) (ledger.Entry, error) {
	raw, err := st.Read(ctx, n.Key)
	if err != nil {
		return ledger.Entry{}, err
	}
	e, err := n.Parse(raw)
	if err != nil {
		return e, err
	}
	what, err := agent.ParseJournalEntry(e.What.(json.RawMessage))
	if d := plan.Decide(what.Observation); err == nil && !what.Matches(d) && !what.IsTooOld() {
		err = fmt.Errorf("the release decided %q, and now it is %q", what.Decision, d)
	}
	e.What = what
	return e, err
}

// wantFields wants every value of a stored JSON document in got, which may have more.
func wantFields(t testing.TB, name, stored string, got any) {
	t.Helper()
	raw, err := json.Marshal(got)
	must(t, err)
	want := parsed[map[string]any](t, stored)
	if want["format"] != 1.0 {
		t.Errorf("%s has format %v, want 1", name, want["format"])
	}
	delete(want, "format")
	for _, lost := range lostValues("", want, parsed[any](t, string(raw))) {
		if !droppedFact.MatchString(lost) {
			t.Errorf("%s: %s", name, lost)
		}
	}
}

// droppedFact matches the facts of a journalled observation that no decision reads any more.
var droppedFact = regexp.MustCompile(`^\.what\.observation\.(self\.ends_reverted|(reports\[\d+\]\.)?care\.hashes\.epoch) is`)

// lostValues compares decoded JSON. An empty value may be left out.
func lostValues(at string, want, got any) (lost []string) {
	switch want := want.(type) {
	case nil:
	case map[string]any:
		fields, _ := got.(map[string]any)
		for name, value := range want {
			lost = append(lost, lostValues(at+"."+name, value, fields[name])...)
		}
	case []any:
		items, _ := got.([]any)
		if len(items) != len(want) {
			return []string{fmt.Sprintf("%s is %v, and was read as %v", at, want, got)}
		}
		for i := range want {
			lost = append(lost, lostValues(fmt.Sprintf("%s[%d]", at, i), want[i], items[i])...)
		}
	default:
		if got != want && (got != nil || !reflect.ValueOf(want).IsZero()) {
			return []string{fmt.Sprintf("%s is %v, and was read as %v", at, want, got)}
		}
	}
	return lost
}
