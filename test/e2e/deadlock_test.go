//go:build integration

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// c is removed, and its disk and a's are reverted to before that. They serve while b is off, so each
// side holds acknowledged writes that the other lacks. test/agents has more variants, on a model etcd.
func TestDeadlockHasAWayOut(t *testing.T) {
	t.Parallel()
	r := newRig(t, "--no-backup-delta")
	hosts, names := r.backedUp(3)
	// No election comes before b's writes, so they have an earlier term than those after the revert.
	a, followers := r.led(names...)
	b, c := followers[0], followers[1]
	a.saveDisk()
	c.saveDisk()
	r.list(a.name, b.name)
	c.crash()
	r.voters(60*time.Second, a.name, b.name)
	r.writeMany(r.client(a.name, b.name), "before/", 3)
	stopAll(a, b)

	a.revertDisk()
	c.revertDisk()
	r.list(names...)
	r.startUnchecked(a, c)
	r.eventually(60*time.Second, "the reverted disks serve", a.ready)
	r.writeMany(r.client(a.name, c.name), "after/", 30)
	stopAll(a, c)
	startAll(hosts...)

	var command []string
	r.eventually(4*time.Minute, "status names a command", func() error {
		time.Sleep(time.Second)
		out, _, _ := r.quorate("status", b.agentFlag())
		found := regexp.MustCompile(`(?s)members_deadlocked.*quorate (recover [^\n]*--lost [a-c,]+)`).FindStringSubmatch(out)
		if found == nil {
			return fmt.Errorf("it says:\n%s", out)
		}
		command = strings.Fields(found[1])
		return nil
	})
	r.does(append(command, b.agentFlag(), "--yes")...)
	r.voters(90*time.Second, names...)
	r.wantMany(r.client(names...), "after/", 30)

	r.eventually(30*time.Second, "b's writes can be read", func() error {
		s, err := a.status()
		for _, loss := range s.Losses {
			if loss.Node == b.name && loss.Salvage.At != "" {
				out, errOut, _ := r.quorate(append([]string{"data", "diff", "--prefix", "before/", "--from", "history=1/0", "--to", loss.Salvage.At}, r.storeFlags(nil)...)...)
				if strings.Contains(out, "3 added") {
					return nil
				}
				return fmt.Errorf("the diff is %s%s", out, errOut)
			}
		}
		return fmt.Errorf("the losses are %+v: %v", s.Losses, err)
	})
}
