//go:build integration

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestRestoreOfThree: the directories that are made for a list of members start as that
// cluster: each of the three holds the keys, those of the log, too, and any two go on.
func TestRestoreOfThree(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--size", "1")
	a := r.machine("a", 11)
	r.list("a")
	a.start()
	r.voters(40*time.Second, "a")
	old := r.client("a")
	r.put(old, "snapshot", "1")
	r.backup(a)
	r.moreSegments(old, 1)
	r.put(old, "log", "2")
	a.term()

	var members, want []string
	hosts := map[string]*host{"x": r.machine("x", 21), "y": r.machine("y", 22), "z": r.machine("z", 23)}
	for _, name := range []string{"x", "y", "z"} {
		members = append(members, name+"="+hosts[name].url(2380))
		want = append(want, fmt.Sprintf("%s [%s] learner false", name, hosts[name].url(2380)))
	}
	dir := filepath.Join(t.TempDir(), "made")
	r.does(append([]string{"restore", "--to", dir, "--initial-cluster", strings.Join(members, ",")}, r.storeFlags(nil)...)...)
	one := append([]string{"restore", "--to", filepath.Join(t.TempDir(), "x"), "--initial-cluster", strings.Join(members, ","), "--name", "x", "--token", "ours"}, r.storeFlags(nil)...)
	if _, said, code := r.quorate(one...); code != 0 || !strings.Contains(said, "warning: members that share a token must have identical data; restore the others with --at index=") {
		t.Errorf("one of three by itself: exit code %d, %s", code, said)
	}
	etcds := map[string]*exec.Cmd{}
	for name, h := range hosts {
		etcds[name] = h.runEtcd(name, filepath.Join(dir, name))
	}
	all := r.client("x", "y", "z")
	r.wantValue(all, "log", "2")
	for name := range hosts {
		c := r.client(name)
		r.eventually(20*time.Second, name+" holds the keys itself", func() error {
			ctx, cancel := brief()
			defer cancel()
			for key, want := range map[string]string{"snapshot": "1", "log": "2"} {
				got, err := c.Get(ctx, key, clientv3.WithSerializable())
				if err == nil && (len(got.Kvs) != 1 || string(got.Kvs[0].Value) != want) {
					err = fmt.Errorf("lost write: %s is %v, want %s", key, got.Kvs, want)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
	listed, err := all.MemberList(t.Context())
	must(t, err)
	var got []string
	for _, m := range listed.Members {
		got = append(got, fmt.Sprintf("%s %v learner %v", m.Name, m.PeerURLs, m.IsLearner))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("members %q, want %q", got, want)
	}
	must(t, etcds["x"].Process.Kill())
	r.put(r.client("y", "z"), "after", "3")
}
