package raftlog

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
)

// The fields of a v2 request have the numbers that a put and a delete have in a v3 one.
func TestEffectOfV2Requests(t *testing.T) {
	for path, want := range map[string]Effect{"/0/members/a1/attributes": NoEffect, "/0/version": NoEffect, "/1/key": Writes} {
		var data []byte
		for i, text := range []string{"PUT", path, "value"} {
			data = protowire.AppendString(protowire.AppendTag(data, protowire.Number(i+2), protowire.BytesType), text)
		}
		if got := EffectOf(&raftpb.Entry{Data: data}); got != want {
			t.Errorf("%s: effect %d, want %d", path, got, want)
		}
	}
}
