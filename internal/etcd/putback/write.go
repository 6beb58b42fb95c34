package putback

import "go.etcd.io/etcd/api/v3/mvccpb"

// write is one conditional change of a key.
type write struct {
	key, value []byte
	lease      int64
	deletes    bool
	expected   int64 // the ModRevision that the live key must have; 0: it must be missing
	sharing    sharing
}

// record is a write as the plan's temporary file holds it. writeOf reads it back.
func (w *write) record() *mvccpb.KeyValue {
	kv := &mvccpb.KeyValue{Key: w.key, Value: w.value, Lease: w.lease, ModRevision: w.expected, CreateRevision: int64(w.sharing)}
	if !w.deletes {
		kv.Version = 1
	}
	return kv
}

func writeOf(kv *mvccpb.KeyValue) *write {
	return &write{key: kv.Key, value: kv.Value, lease: kv.Lease, deletes: kv.Version == 0, expected: kv.ModRevision, sharing: sharing(kv.CreateRevision)}
}
