//go:build integration

package e2e

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// TestWordWhileAQuorumLives: agents are silent whose etcds serve on: what an
// operator then calls lost is not. And a word that was true when it was given
// lapses once those members are back: at their next outage it counts no more.
func TestWordWhileAQuorumLives(t *testing.T) {
	t.Parallel()
	r, a, b, c := formed(t)
	lost := []string{"recover", c.agentFlag(), "--lost=a,b", "--yes", "--reason", "test"}
	a.killAgent()
	b.killAgent()
	if _, errOut, code := r.quorate(lost...); code != 1 || !hasQuorum.MatchString(errOut) {
		t.Errorf("while two agents are silent: exit code %d, %s", code, errOut)
	}
	r.writeMany(r.client("a"), "silent-", 20)
	a.start()
	b.start()
	r.voters(40*time.Second, "a", "b", "c")

	// The survivor has a long founding wait, so that the word is known and nothing is founded yet.
	c.killAgent()
	c.start("--founding-wait", "10m")
	r.voters(40*time.Second, "a", "b", "c")
	a.crash()
	b.crash()
	r.does(lost...)
	c.says(20*time.Second, "etcd_not_ready")
	a.start()
	b.start()
	r.voters(40*time.Second, "a", "b", "c")
	c.killAgent()
	c.start()
	r.eventually(100*time.Second, "the word lapses", func() error {
		if !strings.Contains(r.logs(), "end the recovery authorization") {
			return errors.New("not yet")
		}
		return nil
	})
	r.writeMany(r.client("a"), "after-", 20)
	a.crash()
	b.crash()
	c.holds(30*time.Second, "quorum_may_return", 20)
	a.start()
	b.start()
	r.voters(40*time.Second, "a", "b", "c")
	r.onlyEpochOne()
	r.wantMany(r.client("c"), "silent-", 20)
	r.wantMany(r.client("c"), "after-", 20)
}
