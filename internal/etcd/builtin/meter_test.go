package builtin

import (
	"reflect"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/lease"
)

// TestLessorIsFound: if a new etcd renames the field or changes its type, `quorate top` would count no leases.
func TestLessorIsFound(t *testing.T) {
	server, lessor := &etcdserver.EtcdServer{}, lease.Lessor(&lease.FakeLessor{})
	if field := reflect.ValueOf(server).Elem().FieldByName("lessor"); field.IsValid() {
		if at, ok := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Interface().(*lease.Lessor); ok {
			*at = lessor
		}
	}
	if lessorOf(server) != lessor {
		t.Error("lessorOf does not find the lessor of etcdserver.EtcdServer")
	}
}
