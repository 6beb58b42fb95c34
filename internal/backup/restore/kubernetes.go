package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/archive"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/backup/timeline"
	"github.com/quorate/quorate/internal/cluster"
	"github.com/quorate/quorate/internal/etcd/keytable"
	"github.com/quorate/quorate/internal/kubedata"
	"github.com/quorate/quorate/internal/sys/slice"
)

// KubernetesWarnings returns what Kubernetes will delete again after a restore of the plan, and which
// nodes will stay away. It uses temporary files in dir. A failure is a warning too, because it must not stop a restore.
func KubernetesWarnings(ctx context.Context, st *archive.Archive, p replay.Plan, dir string, progress io.Writer) (deletions, nodes []string) {
	return new(savedFiles).readKubernetes(ctx, st, p, nil, dir, progress)
}

// readKubernetes is KubernetesWarnings, and has s read the same state. If the plan is built, it reads that result.
func (s *savedFiles) readKubernetes(ctx context.Context, st *archive.Archive, p replay.Plan, built *Result, dir string, progress io.Writer) (deletions, nodes []string) {
	if p.Base.Key == "" || !s.hasControlPlane() && !isOfKubernetes(ctx, st, p) {
		return nil, nil
	}
	r := timeline.New(st, timeline.Options{Dir: dir, Progress: progressTo(progress), Warn: func(string) {}})
	defer r.KeepLastSnapshot()()
	failed := func(what string, err error) []string {
		return []string{fmt.Sprintf("could not check %s: %v", what, backup.WithTempAdvice(err))}
	}
	var underWay *kubedata.UnderWay
	var restored []string
	examine := func(at cluster.Point, keys *keytable.Table) (err error) {
		restored = kubedata.Nodes(keys)
		underWay, err = kubedata.ReadUnderWay(at, keys)
		return errors.Join(err, s.readState(at, keys))
	}
	laterNodes := sync.OnceValues(func() ([]string, error) { return lastNodes(ctx, st, r, p) })
	var err error
	if built == nil {
		cut, _ := replay.ParseCut(FixedPoint(p)) // which is valid
		err = r.Read(ctx, cut, examine)
	} else {
		var both sync.WaitGroup
		both.Go(func() { err = built.read(ctx, examine) })
		_, _ = laterNodes() // which keeps its result
		both.Wait()
	}
	if s.unread = err; err != nil {
		return failed("for terminating objects and for nodes that joined later", err), nil
	}
	err = underWay.ReadLog(ctx, r.Periods())
	if deletions = underWay.Warnings(); err != nil {
		deletions = append(deletions, failed("when those deletions began", err)...)
	}
	later, err := laterNodes()
	if missing := slice.Without(later, restored); len(missing) > 0 {
		nodes = []string{"this state lacks the nodes that joined later: " + strings.Join(missing, ", ") + ". Once the control plane runs, restart the kubelet on each, " +
			"such as with `sudo systemctl restart kubelet`, so that it registers again. Then set the labels and taints that you had added"}
	}
	if err != nil {
		nodes = append(nodes, failed("for nodes that joined later", err)...)
	}
	return deletions, nodes
}

// lastNodes returns the nodes in the newest state, and at the end of the plan's history: etcd may have lost its data since.
func lastNodes(ctx context.Context, st *archive.Archive, r *timeline.Reader, p replay.Plan) (names []string, _ error) {
	newest, err := st.Choose(ctx, archive.Target{}, archive.List)
	if err != nil || FixedPoint(newest.Plan) == FixedPoint(p) {
		return nil, err
	}
	for _, line := range slices.Compact([]replay.Line{replay.LineOf(newest.Plan.Base), replay.LineOf(p.Base)}) {
		err := r.Read(ctx, replay.Cut{In: line}, func(_ cluster.Point, keys *keytable.Table) error {
			names = append(names, slice.Without(kubedata.Nodes(keys), names)...)
			return nil
		})
		if err != nil {
			return names, err
		}
	}
	return names, nil
}

// isOfKubernetes reads only the beginning of the snapshot and the end of the log. Errors are left to the restore.
func isOfKubernetes(ctx context.Context, st *archive.Archive, p replay.Plan) bool {
	const sampledBytes, sampledSegments = 1 << 20, 3
	for back := range uint64(min(p.Segments, sampledSegments)) {
		s, _, _ := st.Log.Segment(ctx, p.Last.Epoch, p.Last.Chain, p.Last.Number-back)
		if slices.ContainsFunc(s.Entries, func(e *raftpb.Entry) bool { return kubedata.Recognizes(e.GetData()) }) {
			return true
		}
	}
	return kubedata.Recognizes(backup.Head(ctx, st.Sealed, p.Base, sampledBytes))
}

// warnOfKubernetes is for a restore that asks no question. A dry run has built nothing.
func warnOfKubernetes(ctx context.Context, st *archive.Archive, p replay.Plan, built *Result, to io.Writer) {
	deletions, nodes := new(savedFiles).readKubernetes(ctx, st, p, built, os.TempDir(), to)
	for _, text := range append(deletions, nodes...) {
		fmt.Fprintln(to, "WARNING:", text)
	}
}
