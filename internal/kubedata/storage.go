package kubedata

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/internal/sys/slice"
)

// volume is what decides the fate of a PersistentVolume's data.
type volume struct {
	Spec struct {
		PersistentVolumeReclaimPolicy string
		ClaimRef                      struct {
			Namespace, Name string
			UID             types.UID
		}
	}
}

func (v volume) claim() Name { return Name{claims, v.Spec.ClaimRef.Namespace, v.Spec.ClaimRef.Name} }

// isReclaimed reports whether Kubernetes deletes the data once the claim is gone.
func (v volume) isReclaimed() bool {
	policy := v.Spec.PersistentVolumeReclaimPolicy
	return (policy == "Delete" || policy == "Recycle") && v.Spec.ClaimRef.UID != ""
}

// checkStorage says which data is gone, and keeps a write from deleting more or hiding the loss.
func (p *Plan) checkStorage(ctx context.Context) {
	for _, c := range p.returning(volumes) {
		var v volume
		if readInto(p.value(c), &v) != nil || !v.isReclaimed() {
			continue
		}
		if claim := p.live.header(ctx, v.claim()); claim == nil || claim.UID != v.Spec.ClaimRef.UID {
			c.block("its claim is gone and it is not retained, so Kubernetes would delete it, with any data that is left")
		} else if c.Action == Create {
			c.Note = "it was not retained, so its data may have been deleted; only the object comes back"
		}
	}
	// A claim that an earlier run brought back may lack its data too.
	for _, c := range p.where(func(c *candidate) bool { return c.Path == claims && (c.returns() || c.isSame() && !c.Missing) }) {
		c.Note, c.Missing = p.dataOf(ctx, c)
	}
	for _, c := range p.returning(statefulSets) {
		for _, claim := range claimsOf(c.Name, p.value(c)) {
			set, ref, old := p.live.ref(c.Name).Short(), p.live.ref(claim), p.byName[claim]
			switch future := p.future(ctx, claim); {
			case !c.isWrittenBack():
			case future == nil && slices.Contains(c.Claims, claim) && p.found.Query.Rewind:
				gone := slice.Pick(c.Claims, func(n Name) (string, bool) { return p.live.ref(n).String(), p.future(ctx, n) == nil })
				c.block("it would start on a new, empty volume; run `quorate undelete %s --at %s` first, or create what is missing", strings.Join(gone, " "), c.State.At())
			case future == nil && slices.Contains(c.Claims, claim):
				p.blockWithOwners(c, fmt.Sprintf("%s would start on a new, empty volume; name %s too, or create that claim first", set, ref))
			case future == nil:
				c.Note = fmt.Sprintf("%s does not exist, so its pod starts on a new, empty volume", ref.Short())
			case old != nil && old.Action == Exists && !old.Opaque && future.UID != old.UID:
				p.blockWithOwners(c, fmt.Sprintf("%s would start on another volume, because %s was created again; delete that claim, or undelete %[1]s by itself", set, ref))
			}
		}
		if c.Action == Replace {
			p.checkScalingDown(ctx, c)
		}
	}
}

// checkScalingDown blocks a StatefulSet whose old content would have Kubernetes delete a claim.
func (p *Plan) checkScalingDown(ctx context.Context, c *candidate) {
	var old struct {
		Spec struct{ PersistentVolumeClaimRetentionPolicy struct{ WhenScaled string } }
	}
	dropped := slice.Without(claimsOf(c.Name, p.live.get(ctx, c.Name).GetValue()), claimsOf(c.Name, p.value(c)))
	if readInto(p.value(c), &old) == nil && old.Spec.PersistentVolumeClaimRetentionPolicy.WhenScaled == "Delete" && len(dropped) > 0 {
		c.block("it had fewer replicas, so Kubernetes would delete %s with its data; if you want that, scale it down with kubectl first", p.live.ref(dropped[0]))
	}
}

// blockWithOwners also holds back the owners, whose operator would create the object anew.
func (p *Plan) blockWithOwners(c *candidate, why string) {
	if c.isWrittenBack() && rankOf(c) > rankPassive {
		c.block("%s", why)
		for _, o := range p.owners(c) {
			p.blockWithOwners(o, why)
		}
	}
}

// dataOf says why a claim may not get its data back, and whether that is certain. Such a claim is
// still written: its pods then wait, and do not start on an empty volume.
func (p *Plan) dataOf(ctx context.Context, c *candidate) (note string, isLost bool) {
	name, err := volumeOf(p.value(c))
	if err != nil {
		return "it cannot be read, so its volume was not checked", false
	}
	if back := p.byName[name]; name.Name == "" || back != nil && back.returns() {
		return "", false
	}
	const lost = "; the claim will be Lost, and its pods will wait"
	ref, now := p.live.ref(name), p.live.header(ctx, name)
	if now != nil && now.Terminating != nil && c.Action == Cancel {
		return fmt.Sprintf("%s is being deleted too, and stays only as long as this claim; undelete it as well", ref), false
	}
	var v volume
	switch {
	case p.future(ctx, name) == nil:
		return fmt.Sprintf("%s was deleted, and its data cannot come back from etcd"+lost, ref), true
	case readInto(p.live.get(ctx, name).GetValue(), &v) != nil:
		return fmt.Sprintf("%s cannot be read, so it was not checked", ref), false
	case v.Spec.ClaimRef.Name != "" && (v.claim() != c.Name || v.Spec.ClaimRef.UID != "" && v.Spec.ClaimRef.UID != c.UID):
		return fmt.Sprintf("%s now belongs to another claim, %s"+lost, ref, p.live.ref(v.claim())), true
	case c.Action != Create: // it holds its volume
	case v.isReclaimed() || v.Spec.PersistentVolumeReclaimPolicy == "Recycle":
		return fmt.Sprintf("%s is not retained, so Kubernetes has begun to delete its data, which cannot come back from etcd; to keep any that is left, run `%s` now", ref, RetainCommand(name.Name)), true
	}
	return "", false
}

// volumeOf returns the volume of a claim. It has no name if the claim is not bound.
func volumeOf(value []byte) (Name, error) {
	var claim struct{ Spec struct{ VolumeName string } }
	err := readInto(value, &claim)
	return Name{volumes, "", claim.Spec.VolumeName}, err
}

// mostReplicas bounds the claims that are checked for one StatefulSet.
const mostReplicas = 1000

// claimsOf lists the claims that a StatefulSet's controller creates if they are missing.
func claimsOf(n Name, value []byte) (all []Name) {
	var set struct {
		Spec struct {
			Replicas             int
			Ordinals             struct{ Start int }
			VolumeClaimTemplates []struct{ Metadata struct{ Name string } }
		}
	}
	if set.Spec.Replicas = 1; readInto(value, &set) != nil {
		return nil
	}
	for _, template := range set.Spec.VolumeClaimTemplates {
		for i := range min(set.Spec.Replicas, mostReplicas) {
			all = append(all, Name{claims, n.Namespace, fmt.Sprintf("%s-%s-%d", template.Metadata.Name, n.Name, set.Spec.Ordinals.Start+i)})
		}
	}
	return all
}
