package replay

import (
	"context"
	"slices"

	"github.com/quorate/quorate/internal/backup/chain"
)

// datedByLog completes a plan for a time just after a snapshot that no log continues. A shipper sees
// an entry a little after its commit. If it saw one that the snapshot holds only at that time or
// later, the snapshot lacks nothing. A segment that cannot be read proves nothing.
func (p Plan) datedByLog(ctx context.Context, log chain.Reader, chains []chain.Chain) Plan {
	if !p.endsBeforeTime() {
		return p
	}
	notBefore := func(h chain.Header) bool { return !h.To.Before(p.Cut.Time) }
	if slices.ContainsFunc(chains, func(c chain.Chain) bool {
		if lineOfChain(c) != LineOf(p.Base) {
			return false
		}
		h, _, err := log.Header(ctx, c.Epoch, c.Number, c.Last())
		if err != nil || h.Last > p.Base.Index {
			h, err = log.Find(ctx, c, notBefore)
		}
		return err == nil && h.Last <= p.Base.Index && notBefore(h)
	}) {
		p.latest, p.Broken, p.newer = max(p.Base.Index, p.Base.Entries.Last), "", ""
	}
	return p
}

// holdsTime reports that the plan has all that is known to have been committed at its time. Another
// snapshot of its history then adds nothing, even if it began a moment earlier.
func (p Plan) holdsTime() bool {
	return !p.Cut.Time.IsZero() && !p.endsBeforeTime() && p.Damage() == ""
}
