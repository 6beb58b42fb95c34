package etcd

import (
	"strings"
	"testing"
)

func TestReadCompaction(t *testing.T) {
	got, err := ReadCompaction(strings.NewReader(`# HELP etcd_debugging_mvcc_compact_revision The revision of the last compaction in store.
etcd_debugging_mvcc_compact_revision 42
etcd_debugging_mvcc_current_revision 50
etcd_debugging_mvcc_db_compaction_last 1.7e+09
etcd_server_has_leader 1
`))
	if want := (Compaction{Revision: 42, Ended: 1_700_000_000}); err != nil || got != want {
		t.Errorf("%+v, want %+v: %v", got, want, err)
	}
}
