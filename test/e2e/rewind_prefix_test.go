//go:build integration

package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var undoOfPrefix = regexp.MustCompile(`To undo: quorate (rewind .*)`)

func TestRewindPrefix(t *testing.T) {
	t.Parallel()
	r, _, names, before := mistaken(t, 3)
	_, followers := r.led(names...)
	agent, client := followers[0].agentFlag(), r.client(names...)
	r.put(client, "a/new", "later")
	now, err := client.Put(t.Context(), "b/000", "0")
	must(t, err)
	_, err = client.Compact(t.Context(), now.Header.Revision)
	must(t, err)
	watch := client.Watch(t.Context(), "", clientv3.WithPrefix(), clientv3.WithRev(now.Header.Revision+1))

	out := r.does("rewind", agent, "--prefix", "a/", "--at", before.Format(time.RFC3339Nano), "--dry-run")
	if !regexp.MustCompile(`(?s)revision 41 .*create +10 keys.*delete +1 key\n.*not atomic`).MatchString(out) {
		t.Errorf("dry run:\n%s", out)
	}
	for args, want := range map[string]string{
		"--prefix a/ --at 41": "not confirmed", "--prefix a/ --at 9000": "before revision 9000", "--prefix= --at 41": "prefix: empty",
		"--keep-new --at 41 --yes": "need --prefix", "--prefix a/ --at 2999-01-01T00:00:00Z": "in the future",
	} {
		if _, errOut, code := r.quorate(append([]string{"rewind", agent}, strings.Fields(args)...)...); code == 0 || !strings.Contains(errOut, want) {
			t.Errorf("%s: exit code %d: %s", args, code, errOut)
		}
	}

	out = r.does("rewind", agent, "--prefix", "a/", "--at", "41", "--yes")
	r.wantABC(names, 10, 30, 5)
	events := map[mvccpb.Event_EventType]int{}
	for events[mvccpb.PUT]+events[mvccpb.DELETE] < 11 {
		answer := <-watch
		must(t, answer.Err())
		for _, e := range answer.Events {
			events[e.Type]++
		}
	}
	if events[mvccpb.PUT] != 10 {
		t.Errorf("a watcher saw %v", events)
	}
	r.eventually(time.Minute, "data log marks the rewind, and no other write", func() error {
		log, errOut, _ := r.quorate(append([]string{"data", "log", "a/new"}, r.storeFlags(nil)...)...)
		if !regexp.MustCompile(`put .* a/new\n.* delete .* a/new  \(put back by quorate rewind or undelete\)`).MatchString(log) {
			return errors.New(log + errOut)
		}
		return nil
	})
	undo := undoOfPrefix.FindStringSubmatch(out)[1]
	if journal := r.journal(); !regexp.MustCompile(`order: rewind --prefix a/ --at history=1/0@41, by ".+".*to undo: quorate ` + strings.TrimSuffix(undo, " "+agent)).MatchString(journal) {
		t.Errorf("the journal lacks the order:\n%s", journal)
	}
	r.does(append(strings.Fields(undo), "--yes")...)
	r.wantValue(client, "a/new", "later")
	r.does("rewind", agent, "--prefix", "a/", "--into", "old/", "--at", "41", "--yes")
	r.wantMany(client, "old/", 10)

	// A client writes between the preview and the answer.
	cmd := exec.CommandContext(t.Context(), program, "rewind", agent, "--prefix", "a/", "--at", "41", "--keep-new")
	answer, err := cmd.StdinPipe()
	must(t, err)
	printed, err := cmd.StdoutPipe()
	must(t, errors.Join(err, cmd.Start()))
	lines := bufio.NewReader(printed)
	_, err = lines.ReadString('?')
	must(t, err)
	r.put(client, "a/003", "the client's")
	fmt.Fprintln(answer, "y")
	rest, _ := io.ReadAll(lines)
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 1 || !strings.Contains(string(rest), "Created 9") || !strings.Contains(string(rest), "    a/003\n") {
		t.Errorf("with a conflict: %v\n%s", err, rest)
	}
	r.wantValue(client, "a/003", "the client's")
	r.wantValue(client, "a/new", "later")
	r.onlyEpochOne()
}

// Without log shipping, the undo needs a snapshot. The quota is checked before anything is written.
func TestRewindPrefixFromSnapshots(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--no-backup-delta", "--defragment-below=0", "--etcd-flags=--quota-backend-bytes=16000000")
	hosts, names := r.backedUp(1)
	agent, client := hosts[0].agentFlag(), r.client(names...)
	// Each commit copies the last few values, so larger ones can grow the file to its quota.
	for i := range 96 {
		r.put(client, fmt.Sprint("big/", i), strings.Repeat("x", 64<<10))
	}
	at := fmt.Sprint(r.backup(hosts[0]).Revision)
	r.eventually(20*time.Second, "the agent sees the database's size", func() error {
		report, err := hosts[0].report()
		if err == nil && report.Etcd.DBInUse < 6<<20 {
			err = fmt.Errorf("%d bytes in use", report.Etcd.DBInUse)
		}
		return err
	})
	_, errOut, code := r.quorate("rewind", agent, "--prefix", "big/", "--into", "copy/", "--at", at, "--yes")
	if code != 1 || !strings.Contains(errOut, "--quota-backend-bytes") {
		t.Errorf("beyond the quota: exit code %d: %s", code, errOut)
	}
	r.wantMany(client, "copy/", 0)

	r.put(client, "a/000", "later")
	out := r.does("rewind", agent, "--prefix", "a/", "--at", at, "--yes")
	r.wantValue(client, "a/000", "0")
	r.does(append(strings.Fields(undoOfPrefix.FindStringSubmatch(out)[1]), agent, "--yes")...)
	r.wantValue(client, "a/000", "later")
}
