package members

import "github.com/quorate/quorate/internal/plan"

// excuseUnreached keeps failed probes from counting against a member while its own agent, with
// --backup-only, finds it healthy. Its owner may serve clients only on its own machine, as k0s does.
// The probe stays unhealthy, so no step relies on that client port. Called with mu held.
func (ms *Members) excuseUnreached(o plan.Observation) {
	for _, r := range o.Reports {
		p := ms.probes[r.Etcd.MemberID]
		isHealthy := r.Etcd.Healthy && r.Stall == "" && r.Etcd.ClusterID == o.Etcd.Value().ClusterID
		if p != nil && !p.Healthy && r.BackupOnly && isHealthy {
			p.UnhealthySince = o.Now
		}
	}
}
