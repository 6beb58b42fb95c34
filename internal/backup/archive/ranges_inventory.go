package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/chain"
	"github.com/quorate/quorate/internal/backup/replay"
	"github.com/quorate/quorate/internal/cluster"
)

// inventory is what one call of Ranges has read from the store.
type inventory struct {
	log       chain.Reader
	snapshots []cluster.Backup // the usable ones, oldest first
	named     []cluster.Backup // all, as far as a manifest or a key describes them
	runs      []run            // oldest first
	faults    []place          // where segments are missing or unreadable
	unread    error            // the first failure of the store
	failures  int              // of the store, to return a segment
	splits    int
}

// run is a part of a chain that has no hole, and whose ends can be read.
type run struct {
	first  chain.Header
	last   chain.Header
	end    cluster.LogEnd
	broken bool // the chain goes on after it
	unsure bool // it may be longer: the store failed to return a segment
}

func (r run) line() replay.Line { return place{r.end.Epoch, r.end.Chain, 0}.line() }

// place is a segment's.
type place struct {
	epoch  cluster.Epoch
	chain  int
	number uint64
}

func (p place) line() replay.Line {
	return replay.Line{Epoch: p.epoch, History: cluster.HistoryOf(p.chain)}
}

func (p place) at(number uint64) place { return place{p.epoch, p.chain, number} }

func (p place) before(r run) bool {
	return cluster.LogEnd{Epoch: p.epoch, Chain: p.chain, Number: p.number}.Before(r.end)
}

func (in *inventory) listSnapshots(ctx context.Context, s *Archive, o RangeOptions, marks map[string]time.Time) error {
	all, problems, err := backup.List(ctx, s.Sealed, s.stillTrusted(ctx, o.Known)...)
	if err != nil {
		return err
	}
	for _, p := range problems {
		if errors.Is(p.Err, backup.ErrUnread) {
			in.unread = cmp.Or(in.unread, p.Err)
		}
	}
	objects, err := s.Sealed.List(ctx, "backups/")
	if err != nil {
		return fmt.Errorf("listing backups: %w", err)
	}
	sizes, written := map[string]int64{}, map[string]time.Time{}
	for _, object := range objects {
		sizes[object.Key], written[object.Key] = object.Size, object.ModTime
	}
	for _, b := range slices.Backward(all) {
		marked, damaged := marks[b.Key]
		if repaired := written[b.Object].After(marked); (!damaged || repaired) && b.Cluster == s.Cluster && sizes[b.Object] == b.StoredSize && (o.Skip == nil || !o.Skip(b)) {
			in.snapshots = append(in.snapshots, b)
		}
		delete(sizes, b.Key)
		delete(sizes, b.Object)
	}
	in.named = all
	for key := range sizes {
		if b, ok := backup.Named(key); ok {
			in.named = append(in.named, b)
		}
	}
	return nil
}

// stillTrusted reads one known manifest of each signer again, because key files can change while an agent runs.
func (s *Archive) stillTrusted(ctx context.Context, known []cluster.Backup) []cluster.Backup {
	dropped := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(known), func(b cluster.Backup) bool {
		if _, asked := dropped[b.Signer]; !asked {
			_, err := backup.Read(ctx, s.Sealed, b.Key)
			dropped[b.Signer] = err != nil
		}
		return dropped[b.Signer]
	})
}

// spoiledBound reads again the known manifests that bound a range with a log. It returns the
// position of one that has become unusable, or -1.
func (s *Archive) spoiledBound(ctx context.Context, spans []span, known []cluster.Backup) int {
	return slices.IndexFunc(known, func(b cluster.Backup) bool {
		bounds := func(s span) bool {
			return s.end.Number > 0 && (s.bases[0].Key == b.Key || s.bases[len(s.bases)-1].Key == b.Key)
		}
		if !slices.ContainsFunc(spans, bounds) {
			return false
		}
		_, err := backup.Read(ctx, s.Sealed, b.Key)
		return err != nil
	})
}

func (in *inventory) listRuns(ctx context.Context, s *Archive, o RangeOptions) error {
	chains, err := chain.List(ctx, s.Log.Objects, 0)
	if err != nil {
		return err
	}
	for _, c := range chains {
		parts, err := chain.Runs(ctx, s.Log.Objects, c)
		if err != nil {
			return err
		}
		for i, part := range parts {
			if o.SkipLog != nil {
				if part = part.After(o.SkipLog(c)); part.Len() == 0 {
					continue
				}
			}
			first, broken := place{c.Epoch, c.Number, part.First()}, i < len(parts)-1 || c.EndsInPack()
			if broken {
				in.faults = append(in.faults, first.at(part.Last()+1))
			}
			in.runs = append(in.runs, in.readable(ctx, first, part.Last(), run{broken: broken})...)
		}
	}
	return nil
}

// header reads one header, and notes it if that fails.
func (in *inventory) header(ctx context.Context, p place) (h chain.Header, end cluster.LogEnd, ok bool) {
	h, end, err := in.log.Header(ctx, p.epoch, p.chain, p.number)
	if err != nil {
		in.faults = append(in.faults, p)
	}
	if err != nil && !chain.IsBad(err) {
		in.unread = cmp.Or(in.unread, err)
		in.failures++
	}
	return h, end, err == nil
}

// readable completes r with the segments from p to last, less the unreadable ones at either end,
// such as those that a former key has signed. It returns no run if none is left.
func (in *inventory) readable(ctx context.Context, p place, last uint64, r run) []run {
	first, failures := p.number, in.failures
	reads := func(n uint64) bool { _, _, ok := in.header(ctx, p.at(n)); return ok }
	if first > last {
		return nil
	}
	tried := []uint64{last, first + (last-first)/2, first}
	i := slices.IndexFunc(tried, reads)
	if i < 0 {
		return nil
	}
	if !reads(first) {
		first = search(first+1, tried[i], reads)
	}
	if i > 0 {
		last, r.broken = search(tried[i], last, func(n uint64) bool { return !reads(n) })-1, true
	}
	r.first, _, _ = in.header(ctx, p.at(first)) // both are remembered
	r.last, r.end, _ = in.header(ctx, p.at(last))
	r.unsure = r.unsure || in.failures > failures
	return []run{r}
}

// search returns the first number before last for which found is true, or else last.
func search(first, last uint64, found func(uint64) bool) uint64 {
	return first + uint64(sort.Search(int(last-first), func(i int) bool { return found(first + uint64(i)) }))
}

// runAfter returns the position of the run that a restore applies to a snapshot, or -1.
func (in *inventory) runAfter(b cluster.Backup) int {
	for i, r := range slices.Backward(in.runs) {
		if r.line() == replay.LineOf(b) && r.first.First <= b.Index+1 && b.Index < r.end.Index {
			return i
		}
	}
	return -1
}

// withLogs returns Ranges.Snapshots.
func (in *inventory) withLogs() (all []cluster.Backup) {
	for _, b := range slices.Backward(in.snapshots) {
		if i := in.runAfter(b); i >= 0 {
			b.Log = in.runs[i].end
		}
		all = append(all, b)
	}
	return all
}

// holding returns the run's first segment that reaches an index, or else its last. It searches from
// the start, which retention keeps close to a snapshot. It stops at a segment that is unreadable.
func (in *inventory) holding(ctx context.Context, r run, index uint64) (h chain.Header, unreadable uint64) {
	reaches := func(n uint64) (ok bool) {
		if unreadable > 0 {
			return true
		}
		if h, _, ok = in.header(ctx, place{r.end.Epoch, r.end.Chain, n}); !ok {
			unreadable = n
		}
		return !ok || h.Last >= index
	}
	low, high := r.first.Number, r.first.Number
	for step := uint64(1); high < r.end.Number && !reaches(high); step *= 8 {
		low, high = high+1, min(high+step, r.end.Number)
	}
	reaches(search(low, high, reaches))
	return h, unreadable
}

// maxSplits bounds the work on a log with many unreadable segments.
const maxSplits = 16

// split replaces a run by its parts before and after an unreadable segment. After maxSplits it drops the run.
func (in *inventory) split(ctx context.Context, i int, unreadable uint64) {
	r := in.runs[i]
	var parts []run
	if in.splits++; in.splits <= maxSplits {
		first, unsure := place{r.end.Epoch, r.end.Chain, r.first.Number}, in.failures > 0
		parts = append(in.readable(ctx, first, unreadable-1, run{broken: true, unsure: unsure}),
			in.readable(ctx, first.at(unreadable+1), r.end.Number, run{broken: r.broken, unsure: unsure})...)
	}
	in.runs = slices.Replace(in.runs, i, i+1, parts...)
}
