package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	etcdversion "go.etcd.io/etcd/api/v3/version"

	"github.com/quorate/quorate/internal/agent/backups"
	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/agent/recovery"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/restore"
	"github.com/quorate/quorate/internal/backup/seal"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testutil/storefixture"
)

// damagedStore is a store from storefixture.Write: snapshots 0, 1 and 2 at indexes 10, 29
// and 43, and segments 1 to 7, which end at indexes 19, 28, … 73.
type damagedStore struct {
	t         *testing.T
	dir       string
	manifests []string
	signKey   string
	heard     cluster.Stored
}

func (s *damagedStore) HearStored(far cluster.Stored) { s.heard = s.heard.Farther(far) }

func (s *damagedStore) path(key string) string { return filepath.Join(s.dir, "test", key) }

func (s *damagedStore) snapshot(i int) string {
	return strings.TrimSuffix(s.manifests[i], ".json") + ".db.zst"
}

func segment(n uint64) string { return chain.Key(1, 1, n) }

func (s *damagedStore) remove(keys ...string) {
	for _, key := range keys {
		must(s.t, os.Remove(s.path(key)))
	}
}

func (s *damagedStore) edit(key string, change func([]byte) []byte) {
	data, err := os.ReadFile(s.path(key))
	must(s.t, err)
	must(s.t, os.WriteFile(s.path(key), change(data), 0o600))
}

func (s *damagedStore) flip(keys ...string) {
	for _, key := range keys {
		s.edit(key, func(data []byte) []byte { data[len(data)-9] ^= 1; return data })
	}
}

func (s *damagedStore) replace(key, pattern, with string) {
	s.edit(key, func(data []byte) []byte { return regexp.MustCompile(pattern).ReplaceAll(data, []byte(with)) })
}

func (s *damagedStore) keys() *seal.Sealer { return seal.New(seal.Keys{SignKeyFile: s.signKey}) }

func (s *damagedStore) run(args ...string) (string, error) {
	args = append(args, "--store", "file://"+s.dir, "--cluster", "test")
	if s.signKey != "" {
		args = append(args, "--backup-sign-key-file", s.signKey)
	}
	var out, errOut bytes.Buffer
	err := dispatch(s.t.Context(), args, &out, &errOut)
	return out.String(), err
}

// refused shortens a refusal to the point that it offers instead.
func (s *damagedStore) refused(err error) string {
	s.t.Log(err)
	return strings.TrimSpace("refuses " + strings.TrimPrefix(regexp.MustCompile(`--at index=\w+`).FindString(err.Error()), "--at "))
}

func (s *damagedStore) restore() string {
	out, err := s.run("restore", "--to", filepath.Join(s.t.TempDir(), "made"), "-o", "json")
	if err != nil {
		return s.refused(err)
	}
	var r restore.Result
	must(s.t, json.Unmarshal([]byte(out), &r))
	return fmt.Sprint(r.Index)
}

func (s *damagedStore) agent() *recovery.Recovery {
	st, err := store.Open(s.t.Context(), "file://"+s.dir, "test")
	must(s.t, err)
	s.t.Cleanup(func() { st.Close() })
	dir := s.t.TempDir()
	n := node.New(node.Config{Name: "a", Cluster: "test", DataDir: dir, Etcd: etcd.Config{DataDir: filepath.Join(dir, "etcd")}})
	vault := node.Vault{Store: st, Seal: s.keys(), Offers: &etcd.Offers{}}
	rc := recovery.New(n, recovery.Parts{Vault: vault, Contents: s, Backups: backups.New(n, backups.Parts{Vault: vault})})
	s.t.Cleanup(rc.Close)
	return rc
}

func (s *damagedStore) rewind() string {
	r, _, err := s.agent().Trial(s.t.Context(), replay.Cut{Time: storefixture.Moment(100)})
	if err != nil {
		return s.refused(err)
	}
	return fmt.Sprint(r.Index)
}

// recover is what the planner is told. It asks the operator if the store once reached further.
func (s *damagedStore) recover() string {
	found, err := s.agent().Search(s.t.Context(), cluster.Disk{State: cluster.DiskEmpty}, "", false, cluster.Backup{})
	switch {
	case err != nil:
		s.t.Log(err)
		return "waits"
	case found.Backup.Absent():
		return "nothing"
	}
	index := found.Backup.Value().Stored().Index
	answer := fmt.Sprint(index)
	if s.heard.Index > index {
		answer += fmt.Sprint(" of ", s.heard.Index)
	}
	if found.Broken != "" {
		answer += " broken"
	}
	if found.Loss != "" {
		answer += " loss"
	}
	return answer
}

func (s *damagedStore) restoreTest() string {
	out, err := s.run("backup", "verify", "--deep", "--scratch", s.t.TempDir())
	switch {
	case strings.Contains(out, "BAD "):
		return "damaged"
	case err != nil:
		s.t.Log(err)
		return "fails"
	}
	return "good"
}

func (s *damagedStore) prune() string {
	out, err := s.run("backup", "prune", "--dry-run", "-o", "json", "--backup-window=0", "--keep-last=1", "--keep-hourly=0", "--keep-daily=0", "--keep-weekly=0")
	if err != nil {
		s.t.Log(err)
		return "refuses"
	}
	var p pruned
	must(s.t, json.Unmarshal([]byte(out), &p))
	return fmt.Sprint("deletes ", len(p.Backups))
}

// TestEveryCallerOnDamagedStores lists what restore, rewind (to a time after the last write),
// recovery, the restore test and prune make of the same store. A number is the index restored.
// The agent adds two checks that are not shown: a rewind compares its result with the live
// cluster, and the store's watcher tells the planner of the signed end of the log.
func TestEveryCallerOnDamagedStores(t *testing.T) {
	t.Parallel()
	type s = damagedStore
	for name, row := range map[string]struct {
		noLog, signed bool
		etcd          string
		damage        func(*s)
		want          string
	}{
		"intact": {damage: func(*s) {},
			want: "73 | 73 | 73 | good | deletes 2"},
		"a segment is missing": {damage: func(s *s) { s.remove(segment(6)) },
			want: "refuses index=55 | refuses index=55 | 55 of 73 broken | damaged | deletes 2"},
		"a segment is damaged": {damage: func(s *s) { s.flip(segment(6)) },
			want: "refuses index=55 | refuses index=55 | 55 of 73 broken | damaged | deletes 2"},
		"the last segment is damaged": {damage: func(s *s) { s.flip(segment(7)) },
			want: "refuses index=64 | refuses index=64 | 64 broken | damaged | deletes 2"},
		"the log starts after the snapshot": {damage: func(s *s) { s.remove(segment(1), segment(2), segment(3), segment(4)) },
			want: "refuses index=43 | refuses index=43 | 43 of 73 broken | damaged | deletes 2"},
		"a segment names no etcd version": {damage: func(s *s) { s.replace(segment(7), `"etcd_version":"[^"]*"`, `"etcd_version":""`) },
			want: "refuses index=64 | refuses index=64 | 64 broken | damaged | deletes 2"},
		"the log is of an older etcd": {etcd: "3.6.14", damage: func(*s) {},
			want: "73 | 73 | 73 | good | deletes 2"},
		"the log needs another etcd": {etcd: "3.99.0", damage: func(*s) {},
			want: "refuses | refuses | waits | fails | deletes 2"},
		"the newest snapshot is damaged": {damage: func(s *s) { s.flip(s.snapshot(2)) },
			want: "73 | 73 | 73 | damaged | deletes 1"},
		"the newest snapshot is damaged, no log": {noLog: true, damage: func(s *s) { s.flip(s.snapshot(2)) },
			want: "refuses index=29 | refuses index=29 | 29 loss | damaged | deletes 1"},
		"the newest manifest is missing, no log": {noLog: true, damage: func(s *s) { s.remove(s.manifests[2]) },
			want: "refuses index=29 | refuses index=29 | 29 loss | good | deletes 1"},
		"every snapshot is damaged": {damage: func(s *s) { s.flip(s.snapshot(0), s.snapshot(1), s.snapshot(2)) },
			want: "refuses | refuses | nothing | damaged | refuses"},
		"signed, a segment is forged": {signed: true, damage: func(s *s) { s.replace(segment(6), `"by":"a"`, `"by":"b"`) },
			want: "refuses index=55 | refuses index=55 | 55 of 73 broken | damaged | deletes 2"},
		"signed, the newest backup is deleted": {signed: true, damage: func(s *s) { s.remove(s.manifests[2], s.snapshot(2)) },
			want: "73 | 73 | 73 | good | deletes 1"},
		"signed, the newest backup is deleted, no log": {signed: true, noLog: true, damage: func(s *s) { s.remove(s.manifests[2], s.snapshot(2)) },
			want: "refuses index=29 | 29 | waits | damaged | refuses"},
		"signed, the last segment is deleted": {signed: true, damage: func(s *s) { s.remove(segment(7)) },
			want: "refuses index=64 | 64 | 64 | damaged | deletes 2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &damagedStore{t: t}
			if row.signed {
				dir := t.TempDir()
				must(t, seal.Generate(dir))
				s.signKey = filepath.Join(dir, "sign.pem")
			}
			if row.etcd == "" {
				row.etcd = etcdversion.Version
			}
			s.dir, s.manifests = storefixture.Write(t, row.etcd, !row.noLog, s.keys())
			row.damage(s)
			if got := strings.Join([]string{s.restore(), s.rewind(), s.recover(), s.restoreTest(), s.prune()}, " | "); got != row.want {
				t.Errorf("restore | rewind | recovery | restore test | prune\n got %s\nwant %s", got, row.want)
			}
		})
	}
}
