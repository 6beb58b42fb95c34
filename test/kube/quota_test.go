//go:build integration && long

package kube

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// TestConfigMapQuota: at a quota, status names it, and a lost claim is still replaced.
func TestConfigMapQuota(t *testing.T) {
	t.Parallel()
	r := newRelease(t)
	r.install(storeless)
	names := func(selector string) []string {
		return strings.Fields(r.kubectl("get", "configmap", "-o", "name", "-l", selector))
	}
	r.eventually("the epoch is ready", func() error {
		if out := r.kubectl("get", "configmap", "-o", "yaml"); !strings.Contains(out, "/ready.json") || !strings.Contains(out, "q-ledger-members") {
			return errors.New("a record is missing")
		}
		return nil
	})
	if all, labelled := names("quorate-ledger=q"), names("quorate-ledger=q,app.kubernetes.io/instance=q"); len(all) != 7 || len(labelled) != 7 {
		t.Errorf("the ledger is %q, and the release's label selects %q", all, labelled)
	}
	r.kubectl("create", "quota", "few", fmt.Sprintf("--hard=count/configmaps=%d", len(names(""))))
	r.says("exceeded quota: few", "status")

	r.lose("q-2")
	r.says("RemoveMember{", "journal", "-o", "json")
	r.eventually("the member is replaced", func() error {
		s, err := r.status()
		if s.Healthy != 3 || s.Epoch != 1 {
			return fmt.Errorf("%d healthy voters in epoch %d: %s %v", s.Healthy, s.Epoch, s.Reason, err)
		}
		return nil
	})
	r.says("OK", "etcdctl", "put", "k", "v")
	r.step("the quota is lifted", func() { r.kubectl("delete", "quota", "few") })
}
