package e2e

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// laid is a store without a cluster, as storefixture.Write makes it.
type laid struct {
	t    *testing.T
	dir  string
	keys []string // of the snapshots' manifests
}

func lay(t *testing.T, etcd string, log bool) *laid {
	t.Helper()
	return layBy(t, etcd, log, nil)
}

// layBy lays it with keys.
func layBy(t *testing.T, etcd string, log bool, keys *seal.Sealer) *laid {
	t.Helper()
	dir, manifests := storefixture.Write(t, etcd, log, keys)
	return &laid{t: t, dir: dir, keys: manifests}
}

// file is where an object with that end of its key is.
func (s *laid) file(suffix string) (found string) {
	must(s.t, filepath.WalkDir(s.dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.HasSuffix(name, suffix) {
			found = name
		}
		return err
	}))
	if found == "" {
		s.t.Fatalf("no %s", suffix)
	}
	return found
}

func (s *laid) segment(n int) string { return s.segmentOf("0000000001/000001", n) }

func (s *laid) segmentOf(chain string, n int) string {
	return s.file(fmt.Sprintf("%s/%010d.seg", chain, n))
}

func (s *laid) object(i int) string {
	return s.file(strings.TrimSuffix(s.keys[i], ".json") + ".db.zst")
}

// flip changes a bit of a byte, counted from the end when it is below 0.
func (s *laid) flip(name string, at int) {
	data, err := os.ReadFile(name)
	must(s.t, err)
	if at < 0 {
		at += len(data)
	}
	data[at] ^= 1
	must(s.t, os.WriteFile(name, data, 0o600))
}

func gone(t *testing.T, name string) { t.Helper(); must(t, os.Remove(name)) }

// restore is the exit code of one, and what it says.
func (s *laid) restore(args ...string) (out, errOut string, code int) {
	return s.run(append([]string{"restore"}, args...)...)
}

// run is a command on the store.
func (s *laid) run(args ...string) (out, errOut string, code int) {
	return (&rig{t: s.t}).quorate(append(args, "--store", "file://"+s.dir, "--cluster", "test")...)
}

// move makes the segments from a number on a chain of their own.
func (s *laid) move(from uint64, epoch cluster.Epoch, to int) {
	st, err := store.Open(s.t.Context(), "file://"+s.dir, "test")
	must(s.t, err)
	defer st.Close()
	codec := chain.NewCodec(nil)
	previous := strings.Repeat("1", 64)
	for n := from; n <= 7; n++ {
		old := chain.Key(1, 1, n)
		object, err := st.Read(s.t.Context(), old)
		must(s.t, err)
		one, _, err := codec.Decode(s.t.Context(), object)
		must(s.t, err)
		one.Epoch, one.Chain, one.Number, one.Previous, one.Base = epoch, to, n-from+1, previous, ""
		if n == from {
			one.Base = "backups/0000000001/20260310T120000Z-9-0000000000000000.json"
		}
		object, end, err := codec.Encode(one)
		must(s.t, err)
		must(s.t, st.Create(s.t.Context(), one.Key(), object))
		must(s.t, st.Delete(s.t.Context(), old))
		previous = end.SHA256
	}
}

// vague has the log's last segment say no more of its revision than that of the one before,
// as that of an idle cluster does.
func (s *laid) vague() {
	codec := chain.NewCodec(nil)
	object, err := os.ReadFile(s.segment(7))
	must(s.t, err)
	one, _, err := codec.Decode(s.t.Context(), object)
	must(s.t, err)
	one.LastRevision = one.FirstRevision
	object, _, err = codec.Encode(one)
	must(s.t, err)
	must(s.t, os.WriteFile(s.segment(7), object, 0o600))
}

// rubbish is the manifest of a snapshot at a revision, which nobody can read.
func (s *laid) rubbish(revision int64) {
	name := fmt.Sprintf("%s-%d-0000000000000000.json", storefixture.Moment(revision).Format("20060102T150405Z"), revision)
	must(s.t, os.WriteFile(filepath.Join(filepath.Dir(s.file(s.keys[0])), name), []byte("{"), 0o600))
}

// rename says in a manifest that it is of another cluster.
func (s *laid) rename(i int) {
	name := s.file(s.keys[i])
	data, err := os.ReadFile(name)
	must(s.t, err)
	manifest, _, _ := bytes.Cut(data, []byte("\n{\"sha256")) // which its hash follows
	must(s.t, os.WriteFile(name, bytes.Replace(manifest, []byte(`"test"`), []byte(`"other"`), 1), 0o600))
}

// When a run refuses: the dry run does, too; or only if it reads every byte; or not.
const (
	atOnce = iota
	onVerify
	onRestore
)

// TestRestoreRefuses: what a restore would lose in silence it refuses, and its dry
// run does; what is surely whole is restored.
func TestRestoreRefuses(t *testing.T) {
	t.Parallel()
	damaged4 := func(s *laid) { s.flip(s.segment(4), 20) }
	damaged6 := func(s *laid) { s.flip(s.segment(6), -9) }
	missing := func(all ...int) func(*laid) {
		return func(s *laid) {
			for _, n := range all {
				gone(s.t, s.segment(n))
			}
		}
	}
	both := func(all ...func(*laid)) func(*laid) {
		return func(s *laid) {
			for _, f := range all {
				f(s)
			}
		}
	}
	unreadable := func(s *laid) { must(s.t, os.Truncate(s.file(s.keys[2]), 20)) }
	unpackable := func(s *laid) { s.flip(s.object(2), 300) }
	noObject := func(s *laid) { gone(s.t, s.object(2)) }
	noManifest := func(s *laid) { gone(s.t, s.file(s.keys[2])) }
	moved := func(epoch cluster.Epoch, to int) func(*laid) { return func(s *laid) { s.move(5, epoch, to) } }
	noSecond := both(noManifest, noObject, moved(1, 2))
	foreign := func(s *laid) { s.rename(2) }
	older := "3.6.14"
	for name, tt := range map[string]struct {
		spoil   func(*laid)
		at      string
		noLog   bool
		etcd    string
		want    string // of the output, when it restores, or of the refusal
		warns   string
		refused bool
		when    int
	}{
		"whole":                               {want: "restored revision 64 "},
		"a time behind a missing segment":     {spoil: missing(4), at: "2027-01-01T00:00:00Z", refused: true, want: "use --at index=43"},
		"a time behind a damaged segment":     {spoil: damaged4, at: "2027-01-01T00:00:00Z", refused: true, want: "use --at index=43"},
		"the end, a damaged segment":          {spoil: damaged4, refused: true, want: "use --at index=43"},
		"as advised":                          {spoil: missing(4), at: "index=43", want: "restored revision 34 "},
		"as advised, the snapshot":            {spoil: missing(4), at: storefixture.Moment(34).Format(time.RFC3339), want: "restored revision 34 "},
		"a time behind, part of the log":      {spoil: missing(6), at: "2027-01-01T00:00:00Z", refused: true, want: "use --at index=55"},
		"a time before a missing segment":     {spoil: missing(6), at: storefixture.Moment(40).Format(time.RFC3339), want: "restored revision 40 "},
		"a revision behind a missing segment": {spoil: missing(6), at: "60", refused: true, want: "revision 60 may be after the break; to restore the state before the break, use --at index=55"},
		"a revision behind, no log":           {spoil: missing(4), at: "60", refused: true, want: "use --at index=43"},
		"a revision before":                   {spoil: missing(6), at: "40", want: "restored revision 40 "},
		"a revision behind the end":           {at: "999", refused: true, want: "at: the log ends at index 73 and revision 64"},
		"a revision a little behind the end":  {at: "70", refused: true, when: onRestore, want: "at: "},
		"a body, unseen by its header":        {spoil: damaged6, refused: true, want: "--at index=55"},
		"an older etcd's log":                 {etcd: older, want: "restored revision 64 "},
		"another etcd's log":                  {etcd: "3.99.0", refused: true, want: "segment 4: the log was written by another minor version of etcd"},
		"another etcd's snapshot":             {etcd: older, noLog: true, want: "restored revision 34 "},
		"a manifest, no log":                  {spoil: unreadable, noLog: true, refused: true, want: "use --at index=29"},
		"a manifest, and a log":               {spoil: unreadable, want: "restored revision 64 ", warns: "WARNING: skipping a newer backup: backups/"},
		"a manifest, and a cut before it":     {spoil: unreadable, noLog: true, at: "20", want: "restored revision 20 "},
		"a manifest, and a time behind it":    {spoil: unreadable, noLog: true, at: "2027-01-01T00:00:00Z", refused: true, want: "use --at index=29"},
		"a snapshot, no log":                  {spoil: unpackable, noLog: true, refused: true, when: onVerify, want: "use --at index=29"},
		"a snapshot, and a log":               {spoil: unpackable, want: "restored revision 64 ", warns: "WARNING: skipping a newer backup: "},
		"a snapshot, and a broken log":        {spoil: both(unpackable, missing(3)), refused: true, when: onVerify, want: "use --at index="},
		"a manifest at the end of the log":    {spoil: func(s *laid) { s.vague(); s.rubbish(64) }, want: "restored revision 64 ", warns: "WARNING: skipping a newer backup: backups/"},
		"a manifest behind it":                {spoil: func(s *laid) { s.vague(); s.rubbish(65) }, refused: true, when: onRestore, want: "the log ends earlier, at revision 64, so nothing was restored; to restore what remains, use --at index=73"},
		"a manifest behind it, as advised":    {spoil: func(s *laid) { s.vague(); s.rubbish(65) }, at: "index=73", want: "restored revision 64 "},
		"an object is gone, no log":           {spoil: noObject, noLog: true, refused: true, want: "use --at index=29"},
		"an object is gone, and a log":        {spoil: noObject, want: "restored revision 64 ", warns: "WARNING: skipping a newer backup: backups/"},

		// Where the log was pruned there are moments of which nothing is stored.
		"a time between snapshots, no log": {noLog: true, at: storefixture.Moment(33).Format(time.RFC3339), refused: true,
			want: "at: no stored snapshot or log reaches that point: 2026-03-10T12:00:33Z is between 2026-03-10T12:00:20Z (revision 20) and 2026-03-10T12:00:34Z (revision 34)"},
		"as advised, the one before":       {noLog: true, at: "2026-03-10T12:00:20Z", want: "restored revision 20 (index 29), as of 2026-03-10T12:00:20Z, "},
		"as advised, the one after":        {noLog: true, at: "2026-03-10T12:00:34Z", want: "restored revision 34 (index 43), as of 2026-03-10T12:00:34Z, "},
		"a time behind all, no log":        {noLog: true, at: "2027-01-01T00:00:00Z", refused: true, want: "the store ends at revision 34, as of 2026-03-10T12:00:34Z"},
		"a time between snapshots, pruned": {spoil: missing(1, 2, 3), at: storefixture.Moment(33).Format(time.RFC3339), refused: true, want: "is between 2026-03-10T12:00:20Z (revision 20) and 2026-03-10T12:00:34Z (revision 34)"},
		"a time between snapshots, a log":  {at: storefixture.Moment(33).Format(time.RFC3339), want: "restored revision 33 (index 42), as of 2026-03-10T12:00:33Z, "},

		// What is before the snapshot is needed by an older one alone.
		"a missing segment before the snapshot": {spoil: missing(3), want: "restored revision 64 "},
		"missing ones, before and behind":       {spoil: missing(1, 3, 6), refused: true, want: "segment 6 of chain 1 is missing; to restore the state before the break, use --at index=55"},
		"missing ones, only one of them needed": {spoil: missing(2, 4), refused: true, want: "segment 4 of chain 1 is missing; to restore the state before the break, use --at index=43"},
		"a revision in the missing segment":     {spoil: missing(3), at: "25", refused: true, want: "segment 3 of chain 1 is missing"},

		// Nothing lists what is gone, so what is left beside must tell.
		"a manifest is gone, no log":                {spoil: noManifest, noLog: true, refused: true, want: "use --at index=29", warns: "its snapshot exists but its manifest does not"},
		"a manifest is gone, as advised":            {spoil: noManifest, noLog: true, at: "index=29", want: "restored revision 20 "},
		"a manifest is gone, and a log":             {spoil: noManifest, want: "restored revision 64 ", warns: "WARNING: skipping a newer backup: backups/"},
		"a manifest is gone, and a time before":     {spoil: noManifest, noLog: true, at: storefixture.Moment(33).Format(time.RFC3339), refused: true, want: "is after 2026-03-10T12:00:20Z"},
		"a snapshot is gone, and a chain behind it": {spoil: noSecond, refused: true, want: "use --at index=46", warns: "segments 1 to 3 of chain 2 of epoch 1 begin at index 47"},
		"that chain, as advised":                    {spoil: noSecond, at: "index=46", want: "restored revision 37 "},
		"that chain, a time before it":              {spoil: noSecond, at: storefixture.Moment(30).Format(time.RFC3339), want: "restored revision 30 "},
		"that chain, a time behind it":              {spoil: noSecond, at: "2027-01-01T00:00:00Z", refused: true, want: "use --at index=46"},
		"the log is gone right behind the snapshot": {spoil: missing(1, 2, 3, 4), refused: true, want: "use --at index=43", warns: "segments 5 to 7 of chain 1 of epoch 1 begin at index 47"},
		"a log of an epoch without a snapshot":      {spoil: moved(2, 1), refused: true, want: "use --at index=46", warns: "chain 1 of epoch 2"},
		"that epoch, and its first is bad":          {spoil: both(moved(2, 1), func(s *laid) { s.flip(s.segmentOf("0000000002/000001", 1), 20) }), refused: true, want: "use --at index=46", warns: "with an invalid segment"},
		"another cluster's manifest, no log":        {spoil: foreign, noLog: true, refused: true, want: "use --at index=29", warns: `it belongs to cluster "other"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			etcd := etcdversion.Version
			if tt.etcd != "" {
				etcd = tt.etcd
			}
			s := lay(t, etcd, !tt.noLog)
			if tt.spoil != nil {
				tt.spoil(s)
			}
			var args []string
			if tt.at != "" {
				args = []string{"--at", tt.at}
			}
			code := 0
			if tt.refused {
				code = 1
			}
			for when, dry := range [][]string{atOnce: {"--dry-run"}, onVerify: {"--dry-run", "--verify"}} {
				out, errOut, got := s.restore(append(dry, args...)...)
				if when >= tt.when && (got != code || tt.refused && !strings.Contains(errOut, tt.want)) || !strings.Contains(out, "\nas of ") {
					t.Errorf("%v: exit code %d\n%s%s", dry, got, out, errOut)
				}
			}
			out, errOut, got := s.restore(append(args, "--to", filepath.Join(t.TempDir(), "made"))...)
			if got != code || !strings.Contains(out+errOut, tt.want) || !strings.Contains(errOut, tt.warns) {
				t.Errorf("exit code %d, want %d and %q, %q\n%s%s", got, code, tt.want, tt.warns, out, errOut)
			}
		})
	}
}
