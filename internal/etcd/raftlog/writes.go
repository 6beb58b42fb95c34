package raftlog

import (
	"bytes"
	"cmp"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate/internal/etcd/raftlog/skim"
)

// Effect is what an entry may change for clients.
type Effect uint8

// Each effect includes the ones before it.
const (
	NoEffect      Effect = iota // elections, membership, reads, compactions and alarms
	Writes                      // leases, users or roles
	MayRevise                   // a delete, a transaction or a lease's end, which makes at most one revision
	MakesRevision               // a put, which makes one unless it is rejected
)

// effects are by field of etcd's InternalRaftRequest.
var effects = map[protowire.Number]Effect{4: MakesRevision, 5: MayRevise, 6: MayRevise, 9: MayRevise, 7: NoEffect, 10: NoEffect, 11: NoEffect}

// EffectOf returns what an entry may change.
func EffectOf(e *raftpb.Entry) Effect {
	if !Changes(e) {
		return NoEffect
	}
	if path, is := v2Path(e.GetData()); is && bytes.HasPrefix(path, []byte("/1")) { // where the v2 store has its keys
		return Writes
	} else if is {
		return NoEffect
	}
	for b := e.GetData(); len(b) > 0; {
		field, _, width := protowire.ConsumeField(b)
		if width < 0 {
			break
		}
		if effect, known := effects[field]; known {
			return effect
		}
		b = b[width:]
	}
	return Writes
}

// v2Path returns the path of a request to the v2 store. Up to etcd 3.5, each starting member sends one.
func v2Path(data []byte) (path []byte, is bool) {
	skim.Fields(data, func(field protowire.Number, _ uint64, inner []byte) {
		if is = is || field == 2; field == 3 { // its method and its path
			path = inner
		}
	})
	return path, is
}

var requestNames = map[protowire.Number]string{4: "a put", 5: "a delete", 6: "a transaction", 7: "a compaction", 8: "a lease grant", 9: "a lease's end"}

// Describe names the kind of an entry's request, without its keys or values.
func Describe(e *raftpb.Entry) string {
	name := "a request"
	skim.Fields(e.GetData(), func(field protowire.Number, _ uint64, _ []byte) { name = cmp.Or(requestNames[field], name) })
	if e.GetType() != raftpb.EntryNormal {
		return "a membership change"
	}
	return name
}
