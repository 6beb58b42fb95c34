package control

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// This file has the refusals and the status of a cluster that someone else runs.

// Limited is an Agent that may not take every order.
type Limited interface {
	// AllowsOrder returns nil if the agent takes a POST to that path.
	AllowsOrder(path string) error
}

func refusedOrder(w http.ResponseWriter, r *http.Request, n Agent) bool {
	if limited, is := n.(Limited); is {
		if err := limited.AllowsOrder(r.URL.Path); err != nil {
			answer(w, nil, err)
			return true
		}
	}
	return false
}

// BackupOnlyRefusal says what to do in place of an order, which is named by its path.
func BackupOnlyRefusal(path string) error {
	const restore = "write a snapshot with `quorate backup export`, and restore it with etcd's own tools"
	instead := "use the tool that runs etcd"
	switch order, _, _ := strings.Cut(strings.TrimPrefix(path, "/v1/"), "/"); order {
	case "recover", "takeover":
		instead = restore
	case "rewind":
		instead = "put keys back with `quorate rewind --prefix`, or " + restore
	case "roll":
		instead = "restart or upgrade the members with the tool that runs them"
	case "leave":
		instead = "remove the member with the tool that runs it, or with `etcdctl member remove`"
	case "stores":
		instead = "restart the agents with --store and --backup-copy exchanged"
	}
	return fmt.Errorf("%w: the agent runs with --backup-only, and does not change the cluster; instead, %s (see `quorate manual backup-only`)", ErrRefused, instead)
}

// NoSnapshotYet is the reason of CodeNotBackedUp that passes by itself.
const NoSnapshotYet = "the first snapshot is not stored yet"

// OnlyCompares reports that a finding is of an agent that compares a working store with its etcd. That ends by itself.
func (s Status) OnlyCompares(f Finding) bool {
	compares := func(n Node) bool { return n.Code == "backup_only_comparing" && slices.Contains(f.Nodes, n.Name) }
	return f.Code == CodeNotBackedUp && s.Store == "" && slices.ContainsFunc(s.Nodes, compares)
}

// judgeBackupOnly corrects the verdict. What keeps an agent from its work comes first, because it
// may also hide the members from that agent.
func (s *Status) judgeBackupOnly(reports []cluster.Report) {
	switch i := slices.IndexFunc(reports, func(r cluster.Report) bool { return r.Blocked != "" }); {
	case i == 0 || i > 0 && s.State != NoQuorum:
		r, state := reports[i], s.State
		if s.Proven || s.State == Healthy || r.Etcd.Healthy {
			state = Degraded
		}
		s.overrule(state, seen(CodeNotBackedUp, "on "+r.Name+", "+r.Blocked, r.Blocked).on(r.Name))
	case s.Code == CodeNotBootstrapped, s.Code == CodeNoLeader:
		s.overrule(NoQuorum, seen(CodeNoLeader, s.unsure("no member with an agent reports a leader")))
	case s.State == NoQuorum:
	case s.Backup == nil || s.Backup.Epoch < s.Epoch:
		s.Degrade(CodeNotBackedUp, NoSnapshotYet)
	}
}
