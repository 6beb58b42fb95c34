package kubedata

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"
)

// helm takes Helm's steps for the release blog.
type helm struct {
	*rig
	encrypts, hasHooks bool
}

func record(revision int) string {
	return fmt.Sprint("secrets/shop/", recordPrefix, "blog.v", revision)
}

const ofBlog = `meta "annotations":{"meta.helm.sh/release-name":"blog","meta.helm.sh/release-namespace":"shop"}`

func (h helm) set(revision int, status string) {
	if h.encrypts {
		h.useKey("secrets/shop", withKey)
		h.write(h.prefix+record(revision), fmt.Append(nil, withKey, status, len(h.log)))
		return
	}
	uid := cmp.Or(h.keys[h.prefix+record(revision)].GetCreateRevision(), h.now().Revision+1)
	h.put(record(revision), fmt.Sprintf(`meta "uid":"%d","labels":{"owner":"helm","status":%q}`, uid, status))
}

func (h helm) hook(revision int, status string) {
	if h.hasHooks {
		h.set(revision, status)
		h.put("jobs/shop/hook", `meta "annotations":{"helm.sh/hook":"pre-install,pre-upgrade,pre-delete,post-delete"}`)
		time.Sleep(20 * time.Second)
		h.del("jobs/shop/hook")
	}
}

func (h helm) deploy(revision int) {
	h.set(revision, "pending")
	h.hook(revision, "pending")
	h.put(web, ofBlog)
	h.put("clusterroles/blog", ofBlog)
	if revision > 1 {
		h.set(revision-1, "superseded")
	}
	h.set(revision, "deployed")
}

// beginUninstall stops before Helm deletes the records, or marks the last one as uninstalled.
func (h helm) beginUninstall(revision int) {
	h.hook(revision, uninstalling)
	h.set(revision, uninstalling)
	h.starts = slices.Insert(h.starts, 0, len(h.log)) // a snapshot
	h.del(web, "clusterroles/blog")
	h.hook(revision, uninstalling)
}

func (h helm) comesBack(objects string, revision int) {
	h.t.Helper()
	h.undelete(objects, "any", allBack)
	h.whole(web, "clusterroles/blog")
	h.holds(record(revision), "deployed")
	h.undelete(objects, "", allBack)
}

func TestHelm(t *testing.T) {
	scenes := map[string]func(*rig){}
	for name, scene := range map[string]func(helm){
		"with history": func(h helm) {
			h.deploy(2)
			h.del(record(1))
			h.deploy(3)
			h.beginUninstall(3)
			h.del(record(2), record(3))
			if !h.hasHooks {
				h.lists("secret/sh.helm.release.v1.blog.v1 helm_history", "helm/blog")
			}
			h.comesBack("helm/blog", 3)
			h.holds(record(2), "superseded")
			if h.value(record(1))+h.value("jobs/shop/hook") != "" {
				h.t.Error("old history or a hook is back")
			}
		},
		"twice": func(h helm) {
			for range 2 {
				h.beginUninstall(1)
				h.del(record(1))
				h.comesBack("helm/blog", 1)
			}
		},
		"by the names of its objects": func(h helm) {
			h.beginUninstall(1)
			h.del(record(1))
			h.comesBack("deploy/web clusterrole/blog secret/sh.helm.release.v1.blog.v1", 1)
		},
		"with --all": func(h helm) {
			at := h.now()
			h.beginUninstall(1)
			h.del(record(1))
			h.query.All = true
			h.undeleteAt(at, "", "any", "Created:3", allBack)
			h.holds(record(1), "deployed")
		},
		"with --keep-history": func(h helm) {
			h.beginUninstall(1)
			h.set(1, uninstalled)
			h.comesBack("helm/blog", 1)
		},
		"interrupted": func(h helm) {
			h.beginUninstall(1)
			h.comesBack("helm/blog", 1)
		},
		"and installed again": func(h helm) {
			h.deploy(2)
			h.beginUninstall(2)
			h.del(record(1), record(2))
			h.deploy(1)
			h.undelete("helm/blog", "", "has been installed or upgraded since")
			h.query.Replace = true
			h.undelete("helm/blog", "", "keeps its new history", "Helm keeps the new values", allBack)
		},
		"not by Helm": func(h helm) {
			at := h.now()
			h.del(web)
			h.query.All = true
			h.undeleteAt(at, "", "web")
			h.hours(1)
			at = h.now()
			h.del(web, record(1))
			h.undeleteAt(at, "", "any", "Created:2")
			h.holds(record(1), "deployed")
		},
	} {
		for variant, h := range map[string]helm{"plain": {}, "hooks": {hasHooks: true}, "encrypted": {encrypts: true}, "both": {hasHooks: true, encrypts: true}} {
			scenes[name+", "+variant] = func(r *rig) {
				h.rig = r
				h.deploy(1)
				scene(h)
			}
		}
	}
	scenes["a release that was stuck in an upgrade"] = func(r *rig) {
		h := helm{rig: r}
		h.deploy(1)
		h.set(2, "pending-upgrade")
		h.beginUninstall(2)
		h.del(record(1), record(2))
		h.undelete("helm/blog", "any", "was pending-upgrade", "run `helm rollback` first", allBack)
	}
	scenes["installed again on the kept history"] = func(r *rig) {
		h := helm{rig: r}
		h.deploy(1)
		h.deploy(2)
		h.beginUninstall(2)
		h.set(2, uninstalled)
		h.deploy(3)
		h.put(web, ofBlog, newUID, `"spec":{"replicas":2}`)
		h.query.Replace = true
		h.undelete("helm/blog", "any", "Replaced:1", "Helm keeps the new values")
	}
	play(t, scenes)
}
