package supervisor

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/internal/agent/node"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/plan"
)

var errAuthOff = errors.New("etcd's authentication is off: --etcd-enable-auth acts only at bootstrap; " +
	"see `quorate manual security#turn-it-on-in-a-running-cluster`")

// authEvery is how often the agent checks that authentication is on, until it has seen so. Each check is a Raft entry.
const authEvery = time.Minute

// authSoon replaces authEvery while the node is not ready for lack of an answer.
const authSoon = 3 * time.Second

// authCheck is what an agent with --etcd-enable-auth has learned from its etcd in one epoch.
// The leader's agent enables authentication just before it writes the epoch's ready mark, so "off" counts only after that.
type authCheck struct {
	epoch      cluster.Epoch
	at         time.Time    // of the last check
	afterReady bool         // the ready mark was known at the last check
	found      cluster.Auth // on, off, or empty before an answer that counts
}

// in returns what is known of the local data's epoch.
func (c authCheck) in(o plan.Observation) authCheck {
	if c.epoch != o.Disk.Epoch() {
		return authCheck{epoch: o.Disk.Epoch()}
	}
	return c
}

func (c authCheck) due(o plan.Observation, now time.Time) bool {
	ready := o.Ledger.Ready
	if !o.Settings.EnableAuth || c.found == cluster.AuthOn || ready.Absent() {
		return false
	}
	return now.Sub(c.at) >= authEvery || ready.Known() && !c.afterReady || now.Sub(c.at) >= authSoon && plan.AwaitsAuth(o)
}

func (c authCheck) answered(o plan.Observation, now time.Time, enabled bool, err error) authCheck {
	c.at, c.afterReady = now, o.Ledger.Ready.Known()
	switch {
	case enabled:
		c.found = cluster.AuthOn
	case err == nil && c.afterReady:
		c.found = cluster.AuthOff
	}
	return c
}

// state relies on the ready mark where etcd cannot tell: on a spare or a learner, in etcd 3.4, or on a disk that is too slow.
func (c authCheck) state(o plan.Observation) cluster.Auth {
	switch e := o.Etcd.Value(); {
	case !o.Settings.EnableAuth:
		return ""
	case e.Denied:
		return cluster.AuthOn
	case c.found != "" && e.Healthy: // only a healthy voter repeats the check
		return c.found
	case !o.Ledger.Ready.Known(), e.Healthy && !e.Learner && !e.Slow && !c.afterReady:
		return cluster.AuthPending
	}
	return ""
}

// checkAuth asks a healthy voter whether authentication is on.
func (sv *Supervisor) checkAuth(ctx context.Context, now time.Time) {
	last := sv.Latest().Observation
	if sv.auth = sv.auth.in(last); sv.auth.due(last, now) {
		ctx, cancel := context.WithTimeout(ctx, node.EtcdLook/2)
		defer cancel()
		enabled, err := sv.own.AuthEnabled(ctx)
		sv.auth = sv.auth.answered(last, now, enabled, err)
	}
	if sv.auth.found == cluster.AuthOff {
		sv.Notice("auth", errAuthOff)
	} else {
		sv.Notice("auth", nil)
	}
}

// Auth returns what this node reports of etcd's authentication.
func (sv *Supervisor) Auth(o plan.Observation) cluster.Auth { return sv.auth.in(o).state(o) }
