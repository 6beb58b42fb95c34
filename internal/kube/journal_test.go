package kube

import (
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/ledger"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/kubeapi"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (r *Records) all(t *testing.T) []configMap {
	t.Helper()
	all, err := List[configMap](t.Context(), r.Client, r.ref(""), "")
	must(t, err)
	return all
}

// write journals an entry with a nonce, and so many bytes that do not compress.
func (r *Records) write(t *testing.T, nonce string, at time.Time, size int) error {
	what := make([]byte, size)
	_, _ = rand.Read(what)
	return ledger.Open(r, r.Cluster).Journal(t.Context(), ledger.Entry{Epoch: 1, At: at, Nonce: nonce, What: what})
}

// nonces reads every entry as `quorate journal` does.
func (r *Records) nonces(t *testing.T) (all []string) {
	t.Helper()
	noted, _, err := ledger.Journalled(t.Context(), r)
	must(t, err)
	for _, n := range noted {
		data, err := r.Read(t.Context(), n.Key)
		must(t, err)
		e, err := n.Parse(data)
		must(t, err)
		all = append(all, e.Nonce)
	}
	slices.Sort(all)
	return all
}

// TestJournalIsBounded: only the journal's oldest entries go, whatever the writers' clocks say.
// Every other record keeps the ConfigMap in which 0.1.0 looks for it, so a slow node still loses its create.
func TestJournalIsBounded(t *testing.T) {
	ctx, now, r := t.Context(), time.Now(), recordsOf(At(kubeapi.Start(t).URL, ""), "one")
	l := ledger.Open(r, "one")
	_, err := l.WriteCharter(ctx, cluster.Charter{Cluster: "one", Epoch: 1, Nonce: "n", By: "a"})
	must(t, err)
	_, err = l.MarkStarted(ctx, cluster.StartedMark{Epoch: 1, Name: "journal", DiskID: "d"})
	must(t, err)
	for range 3 {
		_, err := l.Acquire(ctx, "ann", "", now, now.Add(time.Hour))
		must(t, err)
	}
	records := r.all(t)
	for i := range 12 {
		must(t, r.write(t, fmt.Sprintf("e%02d", i), now.Add(-time.Duration(i)*time.Hour), journalSize/5))
	}
	if got := r.nonces(t); !slices.Equal(got, []string{"e08", "e09", "e10", "e11"}) {
		t.Errorf("the journal holds %q", got)
	}
	if n := len(r.all(t)); len(records) != 5 || n != 6 {
		t.Errorf("%d ConfigMaps, then %d", len(records), n)
	}
	for _, m := range records {
		key := strings.TrimPrefix(m.Metadata.Annotations[keyAnnotation], "one/")
		if err := r.create(ctx, key, []byte("late"), ""); !errors.Is(err, store.ErrExists) {
			t.Errorf("a late create of %s: %v", key, err)
		}
	}
	must(t, r.write(t, "large", now, journalSize))
	if got := r.nonces(t); !slices.Equal(got, []string{"large"}) {
		t.Errorf("after an entry beyond the bound, the journal holds %q", got)
	}
}

func TestJournalKeepsConcurrentEntries(t *testing.T) {
	client, now, want := At(kubeapi.Start(t).URL, ""), time.Now(), strings.Split("abcdefg", "")
	var all sync.WaitGroup
	for _, nonce := range want {
		all.Go(func() {
			r := recordsOf(client, "one")
			if err := errors.Join(r.write(t, nonce, now, 10), r.write(t, nonce, now, 10)); err != nil { // again, as after a lost reply
				t.Error(err)
			}
		})
	}
	all.Wait()
	r := recordsOf(client, "one")
	if got := r.nonces(t); !slices.Equal(got, want) || len(r.all(t)[0].Data) != len(want) {
		t.Errorf("the journal holds %q", got)
	}
	if got := recordsOf(client, "two").nonces(t); got != nil {
		t.Errorf("another cluster reads %q", got)
	}
}

func TestJournalUnderTheRoleOfTheFirstChart(t *testing.T) {
	api := kubeapi.Start(t)
	api.Forbid(func(method, path string) bool { return method == "PUT" && !strings.HasSuffix(path, "-ledger-members") })
	r := recordsOf(At(api.URL, ""), "one")
	must(t, errors.Join(r.write(t, "a", time.Now(), 10), r.write(t, "b", time.Now(), 10), r.CheckWrites(t.Context())))
	if got := r.nonces(t); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the journal holds %q", got)
	}
}

func TestCheckWrites(t *testing.T) {
	const list = "ledger/0000000001/checkpoint.json"
	ctx, api := t.Context(), kubeapi.Start(t)
	r := recordsOf(At(api.URL, ""), "one")
	if err := r.CheckWrites(ctx); err != nil || len(r.all(t)) > 0 {
		t.Fatalf("%v, and it stored %v", err, r.all(t))
	}
	must(t, errors.Join(r.Put(ctx, list, nil), r.write(t, "a", time.Now(), 10)))
	for refused, want := range map[string]string{"PUT": "writing a member list", "POST": "creating a record"} {
		api.Forbid(func(method, _ string) bool { return method == refused })
		if err := r.CheckWrites(ctx); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("without %s: %v", refused, err)
		}
	}
	// At a quota, a replacement can still write all that it needs.
	api.Forbid(func(method, _ string) bool { return method == "POST" })
	must(t, errors.Join(r.Put(ctx, list, nil), r.write(t, "b", time.Now(), 10)))
}

func TestRecordsHaveTheReleasesLabels(t *testing.T) {
	ctx, api := t.Context(), kubeapi.Start(t)
	r := recordsOf(At(api.URL, ""), "one")
	api.Set("/apis/apps/v1/namespaces/ns/statefulsets/q", `{"spec": {"selector": {"matchLabels": {"app.kubernetes.io/instance": "r"}}}}`)
	api.Fail(func(w http.ResponseWriter, req *http.Request) {
		if req.Method == "GET" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	if r.Create(ctx, "ledger/0000000001/charter.json", nil) == nil {
		t.Error("a record was written without its labels")
	}
	api.Fail(nil)
	must(t, errors.Join(r.Create(ctx, "ledger/0000000001/charter.json", nil), r.Put(ctx, "ledger/0000000001/checkpoint.json", nil), r.write(t, "a", time.Now(), 10)))
	all := r.all(t)
	for _, m := range all {
		if len(all) != 3 || !maps.Equal(m.Metadata.Labels, map[string]string{LedgerLabel: "q", "app.kubernetes.io/instance": "r"}) ||
			!strings.Contains(m.Metadata.Annotations["argocd.argoproj.io/sync-options"], "Prune=false") {
			t.Errorf("one of %d: %+v", len(all), m.Metadata)
		}
	}
}
