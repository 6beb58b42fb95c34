package maintenance

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestUsage(t *testing.T) {
	began := time.Now()
	read := func(seconds, process, n int) counters {
		c, err := readCounters(strings.NewReader(fmt.Sprintf(`etcd_debugging_mvcc_keys_total 7
process_start_time_seconds %d
grpc_server_started_total{grpc_method="Put",grpc_service="etcdserverpb.KV"} %d
grpc_server_started_total{grpc_method="Range",grpc_service="etcdserverpb.KV"} %[2]d
grpc_server_started_total{grpc_method="Status",grpc_service="etcdserverpb.Maintenance"} %[2]d
etcd_disk_wal_fsync_duration_seconds_sum %f
etcd_disk_wal_fsync_duration_seconds_count %[2]d
`, process, n, float64(n)/256)), began.Add(time.Duration(seconds)*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	first := read(0, 1, 64)
	if u := read(10, 1, 192).since(first); u.Keys != 7 || *u.Rate != 25.6 || u.WALFsync != time.Second/256 || u.Commit != 0 {
		t.Errorf("%+v at %v a second", u, *u.Rate)
	}
	for name, last := range map[string]counters{"the first reading": {}, "after a restart": first} {
		if u := read(10, 2, 192).since(last); u.Keys != 7 || u.Rate != nil || u.WALFsync != 0 {
			t.Errorf("%s: %+v", name, u)
		}
	}
}

func TestUsageWithoutRequestCounter(t *testing.T) {
	began := time.Now()
	read := func(seconds int, more string) counters {
		c, err := readCounters(strings.NewReader(fmt.Sprintf(`etcd_debugging_mvcc_keys_total 7
etcd_disk_wal_fsync_duration_seconds_sum %d
etcd_disk_wal_fsync_duration_seconds_count %[1]d
%s`, seconds, more)), began.Add(time.Duration(seconds)*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	if u := read(10, "").since(read(0, "")); u.Rate != nil || u.WALFsync != time.Second {
		t.Errorf("without the counter: %+v; want no rate, and the fsync time", u)
	}
	const idle = `grpc_server_started_total{grpc_method="Put",grpc_service="etcdserverpb.KV"} 0` + "\n"
	if u := read(10, idle).since(read(0, idle)); u.Rate == nil || *u.Rate != 0 {
		t.Errorf("an idle etcd: %+v; want a rate of 0", u)
	}
}
