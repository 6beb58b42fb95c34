package control

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/cluster"
)

// authTrouble keeps a cluster with --etcd-enable-auth from being healthy until an agent has seen that authentication is on.
func authTrouble(reports []cluster.Report, epoch cluster.Epoch) (Code, string) {
	says := func(a cluster.Auth) bool {
		return slices.ContainsFunc(reports, func(r cluster.Report) bool {
			return r.Auth == a && (a == cluster.AuthPending || r.Disk.Epoch() >= epoch)
		})
	}
	switch {
	case says(cluster.AuthOff):
		return CodeAuthOff, "--etcd-enable-auth is set, but etcd's authentication is off"
	case says(cluster.AuthPending) && !says(cluster.AuthOn):
		return CodeAuthPending, "--etcd-enable-auth is set, and no agent has seen yet that etcd's authentication is on"
	}
	return "", ""
}

// rejectedLogins names the agents that etcd does not let in.
func (s Status) rejectedLogins() []sighting {
	names := s.names(func(n Node) bool { return n.Health == "denied" })
	if names == nil {
		return nil
	}
	reason := "etcd rejects the agent's login on " + strings.Join(names, ", ") + "; it still serves clients, but nothing is backed up or repaired from there"
	return []sighting{seen(CodeLoginRejected, reason).on(names...)}
}

// Login is what `quorate set-password` needs on the node of the agent that tells a status.
type Login struct {
	Node         string `json:"node"`
	DataDir      string `json:"data_dir"`
	User         string `json:"user"`
	PasswordFile string `json:"password_file"`
}

// NoteDistrusted sets Distrusted, and adds its finding.
func (s *Status) NoteDistrusted(nodes []string) {
	g := distrust(nodes)
	s.Degrade(g.code, g.reason, g.details...)
	s.Distrusted = nodes
}

func distrust(nodes []string) (g sighting) {
	for _, nodeAndError := range nodes {
		g = seen(CodeTLSRejected, "this agent's TLS connections to other agents fail", append(g.details, "TLS prevents this agent from reaching "+nodeAndError)...)
	}
	return g
}
