//go:build integration

package e2e

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/control"
)

// TestOwnCAUpgraded: under the owner's CA and without --operators, agents that trusted every certificate
// accept each other during and after an upgrade. Two share a certificate, and the third's has no common name.
func TestOwnCAUpgraded(t *testing.T) {
	t.Parallel()
	r, ca := newRig(t), newAuthority(t)
	a, b, c := r.trio()
	ca.holding("shared", "", a.addr, b.addr)
	ca.holding("", "", c.addr)
	r.secure = ca.holding("app", "")
	as := func(name string) []string {
		return []string{"--cert-file", ca.file(name), "--key-file", ca.file(name + "-key"), "--trusted-ca-file", ca.file("ca")}
	}
	certs := map[*host][]string{a: as("shared"), b: as("shared"), c: as("")}
	pause := []string{"pause", "--for", "1h", "--reason", "disks"}
	everyAgentTakesOrders := func() {
		for _, h := range []*host{a, b, c} {
			r.eventually(time.Minute, h.name+" sees three healthy voters", func() error {
				out, errOut, code := r.quorate(append([]string{"status", "-o", "json", h.agentFlag()}, certs[h]...)...)
				if code != 0 || parsed[control.Status](t, out).Healthy != 3 {
					return errors.New(out + errOut)
				}
				return nil
			})
			r.does(slices.Concat(pause, certs[h], []string{h.agentFlag()})...)
			r.does(append([]string{"resume", h.agentFlag()}, certs[c]...)...)
		}
	}
	r.program = releasedProgram(t, lastOpenRelease)
	for h, flags := range certs {
		h.start(append(flags, "--client-cert-auth")...)
	}
	everyAgentTakesOrders()
	app := r.client(abc...)
	r.put(app, "k", "before")
	r.program = ""
	for _, h := range []*host{c, a, b} {
		h.term()
		h.run(h.ran)
		everyAgentTakesOrders()
	}

	r.wantValue(app, "k", "before")
	r.put(app, "k", "after")
	if _, err := app.MemberRemove(t.Context(), uint64(r.members(app)["c"].ID)); err == nil || !strings.Contains(err.Error(), "needs the role operator") {
		t.Errorf("the application removes a member: %v", err)
	}
	r.fails(1, "needs the role operator", slices.Concat(pause, as("app"), []string{a.agentFlag()})...)

	c.crash()
	c.wipe()
	c.run(c.ran) // the leader's agent must remove and add a member
	everyAgentTakesOrders()
}
