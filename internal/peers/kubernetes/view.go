package kubernetes

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/sys/slice"
)

// view lists the ordinals:
//
//	within replicas                  running, or pending without a pod; never gone
//	beyond replicas, with a pod      terminating
//	beyond replicas, with a claim    left: it may be removed, but its disk is not lost
//	beyond replicas, with neither    gone
func (s *Source) view(namespace string, set statefulSet, p parts) cluster.View {
	name, first := set.Metadata.Name, set.Spec.Ordinals.Start
	machine := func(ordinal int, state cluster.PeerState) cluster.Peer {
		pod := name + "-" + strconv.Itoa(ordinal)
		return cluster.Peer{ID: pod, Name: pod, State: state, Host: strings.Join([]string{pod, set.Spec.ServiceName, namespace, "svc", s.clusterDomain()}, "."),
			ClientPort: s.ports.Client, PeerPort: s.ports.Peer, AgentPort: s.ports.Agent}
	}
	machines := map[int]cluster.Peer{}
	for i := range set.Spec.Replicas {
		machines[first+i] = machine(first+i, cluster.Pending)
	}
	for _, pod := range p.pods {
		i, ours := ordinalOf(pod.Metadata.Name, name)
		if !ours {
			continue
		}
		m := machine(i, cluster.Running)
		if i < first || i >= first+set.Spec.Replicas {
			m.State = cluster.Terminating
		}
		m.Zone = cmp.Or(pod.Metadata.Labels[zoneLabel], p.zones[pod.Spec.NodeName])
		m.Grace = time.Duration(pod.Spec.TerminationGracePeriodSeconds) * time.Second
		m.Outdated, m.Claim = outdated(set, pod), claimsOf(set, m.Name, p.claims)
		machines[i] = m
	}
	v := cluster.View{Peers: slices.Collect(maps.Values(machines)), Authoritative: true, Size: set.Spec.Replicas, Site: cluster.Site(p.site)}
	for _, claim := range p.claims {
		for _, template := range set.Spec.VolumeClaimTemplates {
			i, ours := ordinalOf(claim.Metadata.Name, template.Metadata.Name+"-"+name)
			if _, listed := machines[i]; ours && !listed {
				machines[i] = machine(i, cluster.Running)
				v.Left = append(v.Left, machines[i])
			}
		}
	}
	cluster.SortPeers(v.Peers)
	cluster.SortPeers(v.Left)
	v.Hint = hint(set, p, v.Left)
	return v
}

// claimsOf joins the UIDs of a pod's volume claims.
func claimsOf(set statefulSet, pod string, claims []kube.Object) (uids string) {
	for _, template := range set.Spec.VolumeClaimTemplates {
		for _, claim := range claims {
			if claim.Metadata.Name == template.Metadata.Name+"-"+pod {
				uids += claim.Metadata.UID
			}
		}
	}
	return uids
}

// outdated reports that a rolling update may have to restart the pod. The controller deletes an
// update's first pod before it writes the status, so every pod counts while the status is behind.
func outdated(set statefulSet, pod kube.Pod) bool {
	if set.Status.ObservedGeneration < set.Metadata.Generation {
		return true
	}
	return set.Status.UpdateRevision != "" && pod.Metadata.Labels[revisionLabel] != set.Status.UpdateRevision
}

func ordinalOf(name, prefix string) (int, bool) {
	m := podName.FindStringSubmatch(name)
	if m == nil || m[1] != prefix {
		return 0, false
	}
	i, err := strconv.Atoi(m[2])
	return i, err == nil
}

// hint names the settings that can keep the pods from forming a quorum.
func hint(set statefulSet, p parts, left []cluster.Peer) string {
	var all []string
	if set.Spec.PodManagementPolicy != "Parallel" && set.Spec.Replicas > 1 {
		all = append(all, fmt.Sprintf("set podManagementPolicy: Parallel on the StatefulSet %s, which otherwise starts no pod until the one before is Ready", set.Metadata.Name))
	}
	if p.unpublished {
		all = append(all, fmt.Sprintf("set publishNotReadyAddresses: true on the Service %s, which otherwise hides pods from DNS until they are Ready", set.Spec.ServiceName))
	}
	away := slice.Map(left, func(m cluster.Peer) string { return m.Name })
	if len(away) > 0 {
		all = append(all, "scaled away with a kept volume: "+strings.Join(away, " ")+"; raise replicas again if one is a missing member")
	}
	return strings.Join(all, "; ")
}
