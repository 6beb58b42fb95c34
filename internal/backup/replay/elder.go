package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/coreos/go-semver/semver"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
)

// ErrOtherMinor says that the log was written by an etcd of another minor, which
// may apply entries otherwise, and that there is none of that minor here.
var ErrOtherMinor = errors.New("the log was written by another minor version of etcd")

// Etcds gives the command of an etcd of the same minor as a version, before etcd's
// own flags: the entries that it has written are applied by that. Its error tells
// what there is, and may be ErrOtherMinor.
type Etcds func(version string) (argv []string, err error)

// Replays says whether a log written by that version can be replayed by the etcd
// in here.
func Replays(etcd string) bool { return SameMinor(etcd, version.Version) }

// SameMinor says that two versions apply entries alike.
func SameMinor(a, b string) bool {
	v, err := semver.NewVersion(a)
	w, err2 := semver.NewVersion(b)
	return err == nil && err2 == nil && v.Major == w.Major && v.Minor == w.Minor
}

// replayer is the etcd for a log; nil is the one in here.
func (s Source) replayer(etcd string) ([]string, error) {
	if Replays(etcd) {
		return nil, nil
	}
	if s.Etcds == nil {
		return nil, fmt.Errorf("%w: it needs etcd %s, and the built-in etcd is %s", ErrOtherMinor, etcd, version.Version)
	}
	return s.Etcds(etcd)
}

// interprets reports that the built-in etcd stands in for one that is missing. An etcd that is
// embedded, or lost with its machine, leaves no binary.
func (s Source) interprets(etcd string) bool {
	if !hasDialect(etcd) {
		return false
	}
	_, err := s.replayer(etcd)
	return errors.Is(err, ErrOtherMinor)
}

// roundSize is how many bytes of entries another etcd gets at a time: all of them
// are in its memory, and in ours.
const roundSize = 64 << 20

// elder are entries that wait for an etcd of another minor.
type elder struct {
	argv    []string
	etcd    string // a version
	what    string // segments
	entries []*raftpb.Entry
	size    int
}

// elder takes a segment in for the etcd of its minor.
func (b *bench) elder(s chain.Segment) error {
	if err := b.rest(); err != nil {
		return err
	}
	if b.other != nil && !SameMinor(b.other.etcd, s.Etcd) {
		if err := b.elderRest(); err != nil {
			return err
		}
	}
	if b.other == nil {
		argv, err := b.src.replayer(s.Etcd)
		if err != nil {
			return fmt.Errorf("segment %d: %w", s.Number, err)
		}
		b.other = &elder{argv: argv, etcd: s.Etcd}
	}
	b.other.what = fmt.Sprintf("chain %d, up to segment %d, by etcd %s", s.Chain, s.Number, s.Etcd)
	if err := b.take(s); err != nil {
		return err
	}
	if b.other.size >= b.round {
		return b.elderRest()
	}
	return nil
}

// take queues what is not applied and not behind the cut.
func (b *bench) take(s chain.Segment) error {
	for _, e := range s.Entries {
		switch {
		case b.plan.Cut.Index > 0 && e.GetIndex() > b.plan.Cut.Index:
			b.at.Reached = true
			return nil
		case e.GetIndex() <= b.at.Index:
			continue
		case e.GetIndex() != b.at.Index+1:
			return fmt.Errorf("applying entry %d after %d: %w", e.GetIndex(), b.at.Index, ErrGap)
		}
		if _, refused := slices.BinarySearch(b.found.refused, e.GetIndex()); refused { // without a client, that etcd would carry it out
			e = &raftpb.Entry{Term: e.Term, Index: e.Index}
		}
		b.other.entries = append(b.other.entries, harmless(e))
		b.other.size += len(e.GetData())
		b.at.Index = e.GetIndex()
	}
	if s.Check != nil {
		b.check = s.Check
	}
	return nil
}

// try runs a trial before the first segment of another minor. It checks the revisions, decides the
// entries in doubt, and finds the index of a revision: another etcd can do none of that. If there
// is no other etcd, the trial's copy is usually the result.
func (b *bench) try(etcd string, say Progress) (err error) {
	if err := b.rest(); err != nil || b.at.Reached {
		return err
	}
	if b.at.Index, err = backup.IndexOf(b.db); err != nil {
		return err
	}
	b.from, b.tried = cmp.Or(b.from, b.at.Index), true
	t := trial{b.src, b.plan, b.db, say}
	defer os.Remove(t.copyName())
	b.found, err = t.run(b.ctx)
	f := &b.found
	builtIn := !slices.ContainsFunc(append(f.versions, etcd), func(v string) bool { return !Replays(v) && !b.src.interprets(v) })
	f.kept = f.kept && builtIn
	switch {
	case errors.Is(err, ErrUnreplayable) && !builtIn && b.plan.Cut.Revision == 0:
		return nil // the other etcd may be able to
	case err != nil:
		return err
	case builtIn && f.mismatchToCut() != nil:
		return f.Mismatch.refusal()
	case f.kept:
		b.at = f.answer
		return os.Rename(t.copyName(), b.db)
	case b.plan.Cut.Revision > 0:
		err = b.plan.arrived(answer{Index: f.Cut.Index, Revision: f.Cut.Revision})
		b.plan.Cut, b.wants = Cut{Index: f.Cut.Index}, b.plan.Cut.Revision
	}
	return err
}

// elderMismatch checks the result of another etcd. If it ends where the trial did, the trial's checks hold for it.
func (b *bench) elderMismatch() *mismatch {
	at, m := chain.Bound{Index: b.at.Index, Revision: b.at.Revision}, b.found.mismatchToCut()
	switch {
	case !b.tried:
		return nil
	case at == b.found.Cut && (m == nil || !m.Hash): // end compares its own hash
		return m
	case m == nil && b.found.LastDoubt > 0:
		return new(checks).outside(&b.last, at, fmt.Sprint(b.found.Cut.Revision))
	}
	return new(checks).compare(&b.last, at)
}

// copyDB stops with ctx, which ends when the disk gets full.
func copyDB(ctx context.Context, dst, src string) error {
	in, err := os.Open(src)
	if err != nil {
		return err
	}
	defer in.Close()
	return writeDB(ctx, dst, in)
}

func writeDB(ctx context.Context, dst string, in io.Reader) error {
	out, err := os.OpenFile(dst, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	for err == nil {
		if err = context.Cause(ctx); err == nil {
			_, err = io.CopyN(out, in, 8<<20)
		}
	}
	if err == io.EOF {
		err = nil
	}
	return errors.Join(err, out.Close())
}

// elderRest has what waits applied.
func (b *bench) elderRest() error {
	o := b.other
	b.other = nil
	if o == nil || len(o.entries) == 0 {
		return nil
	}
	err := backup.Lower(b.db, o.etcd)
	if err == nil {
		err = backup.Reapply(b.ctx, o.argv, o.etcd, b.db, o.entries)
	}
	if err != nil && b.ctx.Err() == nil {
		return fmt.Errorf("%w after index %d: %s: %w", cannot{!strings.Contains(err.Error(), unwritten)}, o.entries[0].GetIndex()-1, o.what, err)
	}
	return err
}

// noEffect is a request that etcd passes over: the index counts, no more. An empty
// entry would be an election.
var noEffect, _ = proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: 1}, Range: &pb.RangeRequest{CountOnly: true}})

// harmless is the entry, or one without effect in place of what must not be
// applied: see decode. One that is not understood here may be by the other etcd.
func harmless(e *raftpb.Entry) *raftpb.Entry {
	if r, err := decode(e); r != nil || err != nil {
		return e
	}
	return &raftpb.Entry{Term: e.Term, Index: e.Index, Type: raftpb.EntryNormal.Enum(), Data: noEffect}
}
