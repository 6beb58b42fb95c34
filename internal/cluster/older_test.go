package cluster

import (
	"slices"
	"testing"
)

func TestReportOfAnOlderAgent(t *testing.T) {
	v := Version{3, 7, 3}
	unfit := []string{"etcd 3.7.3: unknown flag --x", "fetching http://10.0.0.1/etcd-v3.7.3.tar.gz: 404", "fetching http://10.0.0.1/etcd: 404"}
	r := Report{Elder: "unknown: permission denied", Unfit: unfit}.WithTypedFields()
	want := []Unusable{{v, unfit[0]}, {v, unfit[1]}, {Why: unfit[2]}}
	if !r.ElderUnread || !slices.Equal(r.Unusable, want) || !slices.Equal(r.WithTypedFields().Unusable, want) {
		t.Errorf("got %t and %v", r.ElderUnread, r.Unusable)
	}
	if (Report{Elder: "old entries"}).WithTypedFields().ElderUnread {
		t.Error("a log that was read counts as unread")
	}
}
