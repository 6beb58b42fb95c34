package replay

import (
	"errors"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/quorate/quorate/internal/cluster"
)

// etcd decides whether to carry out a request when it applies it, and later releases check more.
// The built-in etcd would therefore refuse some requests that an older one has carried out.
// TestDifferential compares the rules here with real releases.

// dialect is how an etcd version differs from the built-in one. The zero value is no difference.
type dialect struct {
	nestedUnchecked  bool // no permission is checked in a nested transaction
	optionsUnchecked bool // nor for the PrevKv and the lease of a put in a transaction
	nestedPutsFree   bool // a NOSPACE alarm does not stop a put in a nested transaction
	// alarmsReplace says that the last change of an alarm decides what is refused, and that no
	// permission is checked meanwhile. A member that restarts goes by all alarms and checks again.
	alarmsReplace bool
	// dropsReads says that only the member which answers the client checks the reads of a
	// transaction. The others, and that member after a restart, leave them out.
	dropsReads bool
}

// never is a patch release that does not exist.
const never = 1 << 30

// fixedIn has, for each 3.x, the first patch release without each difference.
var fixedIn = map[int]struct{ nestedUnchecked, optionsUnchecked, nestedPutsFree, alarmsReplace, dropsReads int }{
	4: {42, 44, never, never, never},
	5: {28, 30, 33, never, never},
	6: {9, 11, 14, 0, never},
	7: {0, 0, 1, 0, 0},
}

func hasDialect(etcd string) bool {
	v, _ := cluster.ParseVersion(etcd)
	_, known := fixedIn[v.Minor]
	return known && v.Major == 3
}

func dialectOf(etcd string) dialect {
	v, _ := cluster.ParseVersion(etcd) // a segment's version is valid
	f := fixedIn[v.Minor]
	return dialect{v.Patch < f.nestedUnchecked, v.Patch < f.optionsUnchecked, v.Patch < f.nestedPutsFree, v.Patch < f.alarmsReplace, v.Patch < f.dropsReads}
}

// interpreter applies requests as the etcd that wrote the log did.
type interpreter struct {
	dialect
	a *Applier
	// unalarmed applies to the same state as a, and ignores the alarms.
	unalarmed apply.UberApplier
	// lastAlarm is the alarm that a member goes by under alarmsReplace, if it has not restarted.
	lastAlarm pb.AlarmType
}

// apply applies one request. Where members may have had different results, it asks whether to take
// the unusual one, and then reports whether the request was carried out.
func (in *interpreter) apply(r *pb.InternalRaftRequest, unusual func(cause) bool) (done bool) {
	if in.dialect == (dialect{}) || r.Alarm != nil {
		in.applyNotingAlarms(r)
		return true
	}
	answerer := uint16(r.GetHeader().GetID() >> 48)
	in.permit(r)
	alarm := in.worstAlarm()
	if in.alarmsReplace && (in.stoppedBy(alarm, r) == in.stoppedBy(in.lastAlarm, r) || !unusual(cause{Alarm: true})) {
		alarm = in.lastAlarm
	}
	if in.stoppedBy(alarm, r) {
		return false
	}
	err := in.a.applyWith(in.unalarmed, r)
	if isDenied(err) && in.alarmsReplace && alarm != pb.AlarmType_NONE && !unusual(cause{Alarm: true}) {
		r.Header = in.root()
		err = in.a.applyWith(in.unalarmed, r)
	}
	if in.dropsReads && in.failedOnRead(r, err) && unusual(cause{Answerer: answerer}) {
		r.Txn = withoutReads(r.Txn)
		in.permit(r)
		err = in.a.applyWith(in.unalarmed, r)
	}
	return err == nil
}

func (in *interpreter) applyNotingAlarms(r *pb.InternalRaftRequest) {
	kind := r.GetAlarm().GetAlarm()
	was := in.a.alarmed(kind)
	_ = in.a.applyWith(in.a.apply, r) // a refusal is a result like any other
	switch is := in.a.alarmed(kind); {
	case is && !was:
		in.lastAlarm = kind
	case was && !is:
		in.lastAlarm = pb.AlarmType_NONE
	}
}

func (in *interpreter) worstAlarm() pb.AlarmType {
	for _, kind := range []pb.AlarmType{pb.AlarmType_CORRUPT, pb.AlarmType_NOSPACE} {
		if in.a.alarmed(kind) {
			return kind
		}
	}
	return pb.AlarmType_NONE
}

func (d dialect) stoppedBy(alarm pb.AlarmType, r *pb.InternalRaftRequest) bool {
	switch alarm {
	case pb.AlarmType_CORRUPT:
		return r.Put != nil || r.LeaseGrant != nil || r.Txn != nil || r.DeleteRange != nil || r.LeaseRevoke != nil || r.Compaction != nil
	case pb.AlarmType_NOSPACE:
		return r.Put != nil || r.LeaseGrant != nil || d.takesSpace(r.Txn)
	}
	return false
}

func (d dialect) takesSpace(txn *pb.TxnRequest) bool {
	return txn != nil && slices.ContainsFunc(slices.Concat(txn.Success, txn.Failure), func(op *pb.RequestOp) bool {
		return op.GetRequestPut() != nil || !d.nestedPutsFree && d.takesSpace(op.GetRequestTxn())
	})
}

func isDenied(err error) bool {
	return errors.Is(err, auth.ErrPermissionDenied) || errors.Is(err, auth.ErrUserEmpty) || errors.Is(err, auth.ErrAuthOldRevision)
}

// failedOnRead reports that a refused transaction might have been carried out without its reads.
func (in *interpreter) failedOnRead(r *pb.InternalRaftRequest, refusal error) bool {
	if refusal == nil || r.Txn == nil {
		return false
	}
	rest := withoutReads(r.Txn)
	if n := len(rest.Success) + len(rest.Failure); n == 0 || n == len(r.Txn.Success)+len(r.Txn.Failure) {
		return false
	}
	return errors.Is(refusal, mvcc.ErrCompacted) || errors.Is(refusal, mvcc.ErrFutureRev) || isDenied(refusal) && in.allows(r.Header, rest)
}

func withoutReads(txn *pb.TxnRequest) *pb.TxnRequest {
	isRead := func(op *pb.RequestOp) bool { return op.GetRequestRange() != nil }
	return &pb.TxnRequest{Compare: txn.Compare,
		Success: slices.DeleteFunc(slices.Clone(txn.Success), isRead), Failure: slices.DeleteFunc(slices.Clone(txn.Failure), isRead)}
}

// permit has root send a transaction that passes the older checks.
func (in *interpreter) permit(r *pb.InternalRaftRequest) {
	if (in.nestedUnchecked || in.optionsUnchecked) && r.Txn != nil && in.a.auth.IsAuthEnabled() && in.allows(r.Header, r.Txn) {
		r.Header = in.root()
	}
}

func (in *interpreter) root() *pb.RequestHeader {
	return &pb.RequestHeader{Username: "root", AuthRevision: in.a.auth.Revision()}
}

func (in *interpreter) allows(sender *pb.RequestHeader, txn *pb.TxnRequest) bool {
	who := &auth.AuthInfo{Username: sender.GetUsername(), Revision: sender.GetAuthRevision()}
	return apply.CheckTxnAuth(in.a.auth, who, in.a.lessor, in.checkedPart(txn)) == nil
}

func (d dialect) checkedPart(txn *pb.TxnRequest) *pb.TxnRequest {
	return &pb.TxnRequest{Compare: txn.Compare, Success: d.checkedOps(txn.Success), Failure: d.checkedOps(txn.Failure)}
}

func (d dialect) checkedOps(ops []*pb.RequestOp) (checked []*pb.RequestOp) {
	for _, op := range ops {
		switch put, nested := op.GetRequestPut(), op.GetRequestTxn(); {
		case put != nil && d.optionsUnchecked:
			op = &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: put.Key}}}
		case nested != nil && d.nestedUnchecked:
			continue
		case nested != nil:
			op = &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: d.checkedPart(nested)}}
		}
		checked = append(checked, op)
	}
	return checked
}
