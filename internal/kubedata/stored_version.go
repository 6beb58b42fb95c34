package kubedata

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/sys/human"
)

// One custom resource in a version that its CRD lacks fails every list of its kind, as a missing key does.

// definition has the versions of a CRD. Kubernetes lets a version go once it is not among the stored ones.
type definition struct {
	Spec   struct{ Versions []struct{ Name string } }
	Status struct{ StoredVersions []string }
}

// definitionOf returns the CRD of a custom resource.
func definitionOf(n Name) Name {
	all := n.containers()
	return all[len(all)-1]
}

// checkStoredVersion fails for a custom resource in a version that a CRD no longer stores.
func checkStoredVersion(value, crd []byte) error {
	var d definition
	_ = readInto(crd, &d) // a missing one is reported elsewhere, and an encrypted one cannot be checked
	kind := headerOf(value).Type
	version := kind.GroupVersionKind().Version
	if version == "" || len(d.Status.StoredVersions) == 0 || slices.Contains(d.Status.StoredVersions, version) {
		return nil
	}
	return fmt.Errorf("it was stored as %s, and one object in a removed version breaks its kind for the whole cluster; "+
		"add that version to its CRD's spec.versions and status.storedVersions first", human.Escaped(version))
}

// checkDefinesStored fails unless the API server could read all resources of a live CRD with its old spec.
func checkDefinesStored(old, now []byte) error {
	var was, is definition
	isUndefined := func(name string) bool { return !slices.Contains(was.Spec.Versions, struct{ Name string }{name}) }
	if errors.Join(readInto(old, &was), readInto(now, &is)) == nil && slices.ContainsFunc(is.Status.StoredVersions, isUndefined) {
		return errors.New("its resources may be stored in a version that it did not have then")
	}
	return nil
}

// checkReadable blocks each object that the API server may be unable to read.
func (p *Plan) checkReadable(ctx context.Context) {
	definitions := map[Name][]byte{}
	for _, c := range p.where((*candidate).isWrittenBack) {
		err := p.keys.check(ctx, p.live, c.Path, p.value(c))
		if err == nil && isCustom(c.Path) {
			crd := definitionOf(c.Name)
			if _, isRead := definitions[crd]; !isRead {
				definitions[crd] = p.live.get(ctx, crd).GetValue()
			}
			err = checkStoredVersion(p.value(c), definitions[crd])
		}
		if err != nil {
			c.block("%v", err)
		}
	}
	p.Warnings = slices.Concat(p.Warnings, p.keys.warnings)
}
